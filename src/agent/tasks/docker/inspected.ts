import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../../../lib/util/json.ts";
import type { PortConfig } from "../../../model/index.ts";
import { LABEL_SANDBOX, LABEL_TASK_ID } from "../names.ts";
import type { Facts } from "../ports.ts";

/** What of `GET /containers/ID/json` matters for a task. */
export interface Inspected {
  readonly id: string;
  readonly started: boolean;
  readonly running: boolean;
  /** `none` where there is no health check. */
  readonly health: "none" | "starting" | "healthy" | "unhealthy";
  readonly outOfMemory: boolean;
  /** What the engine says of a start that failed. */
  readonly error: string;
  /** Id of the container whose network it has joined, if any. */
  readonly sandbox: string | undefined;
  readonly facts: Facts;
}

/** Go's zero time: it never happened. */
const NEVER = "0001-01-01T00:00:00Z";

export function inspectedOf(container: JsonObject): Inspected {
  const state = objectIn(container, "State");
  const running = state["Running"] === true;
  const health = String(objectIn(state, "Health")["Status"] ?? "none");
  const network = objectIn(container, "NetworkSettings");
  return {
    id: String(container["Id"] ?? ""),
    started: state["StartedAt"] !== undefined && state["StartedAt"] !== NEVER,
    running,
    health: health === "starting" || health === "healthy" || health === "unhealthy" ? health : "none",
    outOfMemory: state["OOMKilled"] === true,
    error: String(state["Error"] ?? ""),
    sandbox: sandboxOf(container),
    facts: {
      containerId: String(container["Id"] ?? ""),
      pid: Number(state["Pid"] ?? 0),
      exitCode: running ? 0 : Number(state["ExitCode"] ?? 0),
      ports: portsOf(objectIn(network, "Ports")),
      address: addressOf(network),
      hasHealthCheck: health !== "none",
    },
  };
}

/** The container whose network another one has joined; lists tell it too. */
export function sandboxOf(container: JsonObject): string | undefined {
  return /^container:(.+)$/.exec(String(objectIn(container, "HostConfig")["NetworkMode"]))?.[1];
}

export function isSandbox(container: JsonObject): boolean {
  const labels = objectIn(container, "Labels");
  return LABEL_SANDBOX in labels && !(LABEL_TASK_ID in labels);
}

/** On the engine's own bridge, or on the first network that has given it one. */
function addressOf(network: JsonObject): string {
  const all = [network, ...Object.values(objectIn(network, "Networks")).filter(isJsonObject)];
  return all.map((one) => String(one["IPAddress"] ?? "")).find((address) => address !== "") ?? "";
}

/** As the engine tells them: a port that it has taken for both versions of IP is there twice. */
function portsOf(ports: JsonObject): readonly PortConfig[] {
  return Object.entries(ports).flatMap(([name, bound]) => {
    const [target, protocol = "tcp"] = name.split("/");
    if (!isJsonArray(bound)) return [];
    return bound.filter(isJsonObject).map((one) => ({
      Protocol: protocol === "udp" || protocol === "sctp" ? protocol : "tcp",
      TargetPort: Number(target),
      PublishedPort: Number(one["HostPort"]),
      PublishMode: "host" as const,
    }));
  });
}

/** A member that is an object; an empty one otherwise. */
export function objectIn(parent: JsonObject, name: string): JsonObject {
  const value: JsonValue | undefined = parent[name];
  return isJsonObject(value) ? value : {};
}
