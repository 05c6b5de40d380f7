import { parseJsonTime } from "../../../../lib/platform/index.ts";
import {
  asJsonObject,
  asJsonObjects,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../../../lib/util/json.ts";
import type { PortConfig } from "../../../../model/workload/index.ts";
import type { TaskRuntimeInfo } from "../interfaces.ts";
import { LABEL_SANDBOX, LABEL_TASK_ID } from "../labels.ts";
import { MAX_HEALTH_OUTPUT_LENGTH } from "../limits.ts";

/** The fields of `GET /containers/ID/json` that are relevant to a task. */
export interface ContainerState {
  readonly id: string;
  readonly started: boolean;
  readonly running: boolean;
  /** A paused container also counts as running. */
  readonly paused: boolean;
  /** `none` if the container has no health check. */
  readonly health: "none" | "starting" | "healthy" | "unhealthy";
  /** The beginning of the last health check's output, on one line. */
  readonly healthOutput: string;
  /** The number of consecutive health checks that have failed. */
  readonly healthFailures: number;
  /** When the container exited, in Unix milliseconds. */
  readonly finishedAt: number;
  /** The start time as the engine formats it. */
  readonly startedAt: string;
  /** The container's IPv4 address on each of its networks. */
  readonly addresses: readonly string[];
  /** The engine's error message for a failed start. */
  readonly error: string;
  /** ID of the container whose network namespace this one shares, if any. */
  readonly sandbox: string | undefined;
  readonly info: TaskRuntimeInfo;
}

/** Go's zero time, used for events that have not happened. */
const ZERO_TIME = "0001-01-01T00:00:00Z";

export function parseContainerState(container: JsonObject): ContainerState {
  const state = getObjectField(container, "State");
  const running = state["Running"] === true;
  const health = String(getObjectField(state, "Health")["Status"] ?? "none");
  const network = getObjectField(container, "NetworkSettings");
  const addresses = listAddresses(network);
  const exitCode = running ? 0 : Number(state["ExitCode"] ?? 0);
  return {
    id: String(container["Id"] ?? ""),
    started: state["StartedAt"] !== undefined && state["StartedAt"] !== ZERO_TIME,
    running,
    paused: state["Paused"] === true,
    health:
      health === "starting" || health === "healthy" || health === "unhealthy" ? health : "none",
    healthOutput: getHealthOutput(getObjectField(state, "Health")),
    healthFailures: Number(getObjectField(state, "Health")["FailingStreak"] ?? 0),
    finishedAt: parseJsonTime(String(state["FinishedAt"])),
    startedAt: String(state["StartedAt"] ?? ""),
    addresses,
    error: String(state["Error"] ?? ""),
    sandbox: getSandboxId(container),
    info: {
      containerId: String(container["Id"] ?? ""),
      imageId: String(container["Image"] ?? ""),
      pid: Number(state["Pid"] ?? 0),
      exitCode,
      ports: parsePortBindings(getObjectField(network, "Ports")),
      address: addresses[0] ?? "",
      ...findExposedPort(getObjectField(container, "Config")),
      hasHealthCheck: health !== "none",
      // The engine also sets `OOMKilled` if the kernel killed only a child process, so check the
      // exit code too.
      outOfMemory: state["OOMKilled"] === true && exitCode !== 0,
    },
  };
}

function findExposedPort(config: JsonObject): Pick<TaskRuntimeInfo, "exposedPort"> {
  const [exposedPort] = Object.keys(getObjectField(config, "ExposedPorts"))
    .filter((name) => /^\d+(\/tcp)?$/.test(name))
    .map((name) => Number.parseInt(name, 10))
    .sort((a, b) => a - b);
  return exposedPort === undefined ? {} : { exposedPort };
}

function getHealthOutput({ Log: log }: JsonObject): string {
  const { Output: output, ExitCode: code } = asJsonObject(isJsonArray(log) ? log.at(-1) : null);
  const line = String(output ?? "")
    .replace(/\s+/g, " ")
    .trim();
  return line.slice(0, MAX_HEALTH_OUTPUT_LENGTH) || `exit code ${code ?? "unknown"}, no output`;
}

/**
 * Returns the ID of the container whose network namespace this one shares. Also works on list
 * entries.
 */
export function getSandboxId(container: JsonObject): string | undefined {
  return /^container:(.+)$/.exec(
    String(getObjectField(container, "HostConfig")["NetworkMode"]),
  )?.[1];
}

/**
 * Reports whether a container is a sandbox that version 0.1 created in advance. A sandbox created
 * for a specific task has a task ID label.
 */
export function isPooledSandbox(container: JsonObject): boolean {
  const labels = getObjectField(container, "Labels");
  return LABEL_SANDBOX in labels && !(LABEL_TASK_ID in labels);
}

/** Returns the container's addresses, starting with the one on the default bridge. */
function listAddresses(network: JsonObject): readonly string[] {
  const all = [network, ...Object.values(getObjectField(network, "Networks")).filter(isJsonObject)];
  return all.map((one) => String(one["IPAddress"] ?? "")).filter((address) => address !== "");
}

/** Parses the port bindings. A port bound for both IPv4 and IPv6 appears twice. */
function parsePortBindings(ports: JsonObject): readonly PortConfig[] {
  return Object.entries(ports).flatMap(([name, bound]) => {
    const [target, protocol = "tcp"] = name.split("/");
    return asJsonObjects(bound).map((one) => ({
      Protocol: protocol === "udp" || protocol === "sctp" ? protocol : "tcp",
      TargetPort: Number(target),
      PublishedPort: Number(one["HostPort"]),
      PublishMode: "host" as const,
    }));
  });
}

/** Returns the object at a path of field names, or an empty object if there is none. */
export function getObjectField(root: JsonValue | undefined, ...path: string[]): JsonObject {
  return path.reduce((parent, name) => asJsonObject(parent[name]), asJsonObject(root));
}
