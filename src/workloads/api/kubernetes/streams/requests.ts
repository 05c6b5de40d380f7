import { parseRfc3339Time } from "../../../../lib/platform/index.ts";
import {
  listContainers,
  type Pod,
  TASK_ID_ANNOTATION,
} from "../../../../model/kubernetes/index.ts";
import { createBadRequestError } from "../../../../model/kubernetes/schema/index.ts";
import type { StreamRequest, TaskLogOptions } from "../../../../model/workload/index.ts";
import type { PodStreamRequest } from "../interfaces.ts";
import { parseBoolQueryParam, parseUintQueryParam } from "../request.ts";

/** Each forwarded port takes two of the 256 channels of a WebSocket. */
const MAX_CHANNEL_PORTS = 128;

export interface LogRequest {
  readonly request: StreamRequest;
  readonly limitBytes: number;
}

/** An exec or attach request, with the streams that the client wants. */
export interface RemoteCommandRequest {
  readonly request: StreamRequest;
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
  readonly tty: boolean;
  /** The version of the stream protocol. */
  readonly version: number;
}

/**
 * Returns the task ID from a pod's annotation, together with the pod's name. Clients can edit
 * annotations, so the leader checks that the task really belongs to that pod.
 */
export function getTaskRefForPod({ metadata }: Pod): Omit<StreamRequest, "action"> {
  const { namespace = "", name } = metadata;
  const taskId = metadata.annotations?.[TASK_ID_ANNOTATION];
  if (taskId === undefined)
    throw createBadRequestError(`pod ${name} does not have a host assigned`);
  return { taskId, instance: { namespace, name } };
}

export function parseLogRequest({ pod, query }: PodStreamRequest, now: number): LogRequest {
  const container = selectContainer(pod, query);
  const options: TaskLogOptions = {
    stdout: true,
    stderr: true,
    tail: readInteger(query, "tailLines", 0) ?? -1,
    sinceMs: readSince(query, now),
    untilMs: 0,
    follow: parseBoolQueryParam(query, "follow"),
    previous: parseBoolQueryParam(query, "previous"),
  };
  const limitBytes = readInteger(query, "limitBytes", 1) ?? Number.POSITIVE_INFINITY;
  requireLogs(pod, container, options.previous === true);
  const action = {
    kind: "logs",
    options,
    timestamps: parseBoolQueryParam(query, "timestamps"),
  } as const;
  return { request: { ...getTaskRefForPod(pod), container, action }, limitBytes };
}

export function parseRemoteCommandRequest(
  { name, pod, query }: PodStreamRequest,
  protocol = "",
): RemoteCommandRequest {
  const container = selectContainer(pod, query);
  const stdin = parseBoolQueryParam(query, "stdin");
  const stdout = parseBoolQueryParam(query, "stdout");
  const stderr = parseBoolQueryParam(query, "stderr");
  const tty = parseBoolQueryParam(query, "tty");
  if (!stdin && !stdout && !stderr)
    throw createBadRequestError("you must specify at least 1 of stdin, stdout, stderr");
  const command = query.getAll("command");
  if (name === "exec" && command.length === 0)
    throw createBadRequestError("you must specify at least one command for the container");
  const action =
    name === "exec"
      ? ({ kind: "exec", command, stdin, tty } as const)
      : ({ kind: "attach", stdin } as const);
  const request = { ...getTaskRefForPod(pod), container, action };
  return {
    request,
    stdin,
    stdout,
    stderr,
    tty,
    version: Number(/^v(\d)/.exec(protocol)?.[1] ?? 1),
  };
}

/** Returns the ports of a port-forward request that does not use SPDY. */
export function parseForwardedPorts(query: URLSearchParams): readonly number[] {
  const ports = query.getAll("ports").flatMap((list) => list.split(","));
  const isPort = (text: string): boolean => /^[1-9]\d*$/.test(text) && Number(text) <= 65_535;
  if (ports.length === 0 || ports.length > MAX_CHANNEL_PORTS || !ports.every(isPort))
    throw createBadRequestError(`ports must list 1 to ${MAX_CHANNEL_PORTS} port numbers`);
  return ports.map(Number);
}

function selectContainer({ metadata, spec }: Pod, query: URLSearchParams): string {
  const requested = query.get("container") ?? "";
  const names = listContainers(spec).map(({ name }) => name);
  if (names.includes(requested)) return requested;
  if (requested !== "")
    throw createBadRequestError(`container ${requested} is not valid for pod ${metadata.name}`);
  const [only, ...others] = spec.containers;
  if (only !== undefined && others.length === 0) return only.name;
  throw createBadRequestError(
    `a container name must be specified for pod ${metadata.name}, choose one of: [${names.join(" ")}]`,
  );
}

/**
 * Throws the same errors as Kubernetes if the container has not started, or if the request selects
 * a previous run that does not exist.
 */
function requireLogs({ metadata, status }: Pod, container: string, previous: boolean): void {
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const { state, lastState } = statuses.find(({ name }) => name === container) ?? {};
  if (lastState?.terminated !== undefined) return;
  const subject = `container "${container}" in pod "${metadata.name}"`;
  if (previous) throw createBadRequestError(`previous terminated ${subject} not found`);
  if (state?.waiting !== undefined)
    throw createBadRequestError(
      `${subject} is waiting to start: ${state.waiting.reason ?? "unknown"}`,
    );
}

function readSince(query: URLSearchParams, now: number): number {
  const seconds = readInteger(query, "sinceSeconds", 1);
  const time = query.get("sinceTime") ?? "";
  if (time === "") return seconds === undefined ? 0 : Math.max(0, now - seconds * 1000);
  if (seconds !== undefined)
    throw createBadRequestError("at most one of `sinceTime` or `sinceSeconds` may be specified");
  const sinceMs = parseRfc3339Time(time);
  if (sinceMs === undefined)
    throw createBadRequestError(`sinceTime: "${time}" is not an RFC 3339 time`);
  return sinceMs;
}

function readInteger(query: URLSearchParams, name: string, minimum: number): number | undefined {
  const value = parseUintQueryParam(query, name);
  if (value === undefined || value >= minimum) return value;
  throw createBadRequestError(`${name}: Invalid value: ${value}: must be at least ${minimum}`);
}
