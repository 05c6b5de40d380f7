import type { PortConfig } from "../../../../model/workload/index.ts";
import { parseCsvFields } from "./values.ts";

const PROTOCOLS = ["tcp", "udp", "sctp"] as const;

/**
 * Parses `8080:80/udp`, port ranges of equal length, or `published=8080,target=80,mode=host`.
 * Throws Docker's error for invalid input.
 */
export function parsePublishFlag(text: string): readonly PortConfig[] {
  return /\w+=\w+/.test(text) ? [parseLongSyntax(text)] : parseShortSyntax(text);
}

function parseLongSyntax(text: string): PortConfig {
  let port: PortConfig = { Protocol: "tcp", PublishMode: "ingress" };
  for (const [name, value = ""] of parseCsvFields(text)) {
    switch (name) {
      case "protocol":
        port = { ...port, Protocol: parseProtocol(value) };
        break;
      case "mode":
        if (value !== "ingress" && value !== "host")
          throw new Error(`invalid publish mode value ${value}`);
        port = { ...port, PublishMode: value };
        break;
      case "target":
        port = { ...port, TargetPort: parsePortNumber(value) };
        break;
      case "published":
        port = { ...port, PublishedPort: parsePortNumber(value) };
        break;
      default:
        throw new Error(`invalid field key ${name}`);
    }
  }
  if (port.TargetPort === undefined) throw new Error(`missing mandatory field "target"`);
  return port;
}

function parseProtocol(text: string): "tcp" | "udp" | "sctp" {
  const protocol = PROTOCOLS.find((known) => known === text.toLowerCase());
  if (protocol === undefined) throw new Error(`invalid protocol value ${text}`);
  return protocol;
}

function parsePortNumber(text: string): number {
  if (!/^\d+$/.test(text) || Number(text) > 65_535)
    throw new Error(`strconv.ParseUint: parsing "${text}": invalid syntax`);
  return Number(text);
}

function parseShortSyntax(text: string): readonly PortConfig[] {
  const [mapping = "", rawProtocol = "tcp"] = text.split("/");
  const parts = /^(.*:)?([^:]*):([^:]*)$/.exec(mapping);
  const [, host, published = "", target = mapping] = parts ?? [];
  if (host !== undefined) throw new Error("hostip is not supported");
  const protocol = PROTOCOLS.find((known) => known === rawProtocol.toLowerCase());
  if (protocol === undefined) throw new Error(`Invalid proto: ${rawProtocol}`);
  if (target === "") throw new Error(`No port specified: ${text}<empty>`);
  const containerPorts = parsePortRange(target, "containerPort");
  const hostPorts = published === "" ? undefined : parsePortRange(published, "hostPort");
  if (hostPorts !== undefined && hostPorts.length !== containerPorts.length) {
    // A single container port may be published on a range of host ports.
    if (containerPorts.length !== 1)
      throw new Error(
        `Invalid ranges specified for container and host Ports: ${target} and ${published}`,
      );
    return hostPorts.map((port) => ({
      Protocol: protocol,
      TargetPort: containerPorts[0] ?? 0,
      PublishedPort: port,
      PublishMode: "ingress",
    }));
  }
  return containerPorts.map((port, at) => {
    const hostPort = hostPorts?.[at];
    return {
      Protocol: protocol,
      TargetPort: port,
      ...(hostPort === undefined ? {} : { PublishedPort: hostPort }),
      PublishMode: "ingress",
    };
  });
}

function parsePortRange(text: string, what: string): readonly number[] {
  const [, first = "", last = first] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  const [from, to] = [Number(first), Number(last)];
  if (first === "" || from > 65_535 || to > 65_535 || to < from)
    throw new Error(`Invalid ${what}: ${text}`);
  return Array.from({ length: to - from + 1 }, (_, at) => from + at);
}
