// Docker Engine 28 writes an IPv4 address from an IPAM plugin to `/etc/hosts` as `::ffff:10.0.0.2`,
// so a container's own name resolves to an IPv6 address. Such a container gets the agent's file.
import { asStrings, type JsonObject } from "../../../../lib/util/json.ts";
import { stripPrefixLength } from "../../../../lib/util/net/subnet.ts";
import {
  type ContainerSpec,
  listContainers,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { getObjectField } from "./container-state.ts";

export const HOSTS_PATH = "/etc/hosts";
const FIRST_AFFECTED_ENGINE = 28;
const STANDARD_LINES = [
  "127.0.0.1\tlocalhost",
  "::1\tlocalhost ip6-localhost ip6-loopback",
  "fe00::\tip6-localnet",
  "ff00::\tip6-mcastprefix",
  "ff02::1\tip6-allnodes",
  "ff02::2\tip6-allrouters",
];

/**
 * Reports whether a container on an overlay network needs the agent's file. `info` is the response
 * to `GET /info`. Only the engine can resolve `host-gateway`, so such a task keeps the engine's file.
 */
export function needsHostsFile(task: TaskRow, spec: ContainerSpec, info: JsonObject): boolean {
  const hosts = listContainers(task.spec).flatMap(({ Hosts = [] }) => Hosts);
  return (
    Number.parseInt(String(info["ServerVersion"]), 10) >= FIRST_AFFECTED_ENGINE &&
    task.spec.NetworkMode === undefined &&
    !hosts.some((line) => line.includes("host-gateway")) &&
    !spec.Mounts?.some(({ Target }) => Target === HOSTS_PATH) &&
    !spec.Configs?.some(({ File }) => File?.Name === HOSTS_PATH) &&
    !spec.Secrets?.some(({ File }) => File?.Name === HOSTS_PATH)
  );
}

/** Builds the file. `owner` is the inspected container that owns the task's network namespace. */
export function buildHostsFile(task: TaskRow, owner: JsonObject): string {
  const { Hostname, Domainname } = getObjectField(owner, "Config");
  const { ExtraHosts } = getObjectField(owner, "HostConfig");
  const fullName = [Hostname, Domainname].filter(Boolean).join(".");
  const names = [...new Set([fullName, fullName.split(".")[0]])].join(" ");
  const extra = asStrings(ExtraHosts).map((entry) => entry.replace(/^([^:]*):(.*)$/, "$2\t$1"));
  const own = task.networks
    .flatMap(({ addresses }) => addresses)
    .map((address) => `${stripPrefixLength(address)}\t${names}`);
  return `${[...STANDARD_LINES, ...extra, ...own].join("\n")}\n`;
}
