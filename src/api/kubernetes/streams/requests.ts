import { parseTime } from "../../../lib/platform/index.ts";
import type { StreamRequest, TaskLogOptions } from "../../../model/index.ts";
import { listContainers, type Pod, TASK_ID_ANNOTATION } from "../../../model/kubernetes/index.ts";
import { badRequest } from "../../../model/kubernetes/schema/index.ts";
import type { PodStreamRequest } from "../interfaces.ts";
import { readFlag } from "../request.ts";

export interface LogRequest {
  readonly request: StreamRequest;
  readonly limitBytes: number;
}

/** An exec or attach request, with the output that the client wants. */
export interface CommandRequest {
  readonly request: StreamRequest;
  readonly stdout: boolean;
  readonly stderr: boolean;
}

/**
 * Returns the task ID from a pod's annotation, together with the pod's name. Clients can edit
 * annotations, so the leader checks that the task really belongs to that pod.
 */
export function getPodTask({ metadata }: Pod): Omit<StreamRequest, "action"> {
  const { namespace = "", name } = metadata;
  const taskId = metadata.annotations?.[TASK_ID_ANNOTATION];
  if (taskId === undefined) throw badRequest(`pod ${name} does not have a host assigned`);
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
    follow: readFlag(query, "follow"),
    previous: readFlag(query, "previous"),
  };
  const limitBytes = readInteger(query, "limitBytes", 1) ?? Number.POSITIVE_INFINITY;
  requireLogs(pod, container, options.previous === true);
  const action = { kind: "logs", options, timestamps: readFlag(query, "timestamps") } as const;
  return { request: { ...getPodTask(pod), container, action }, limitBytes };
}

export function parseCommandRequest({ name, pod, query }: PodStreamRequest): CommandRequest {
  const container = selectContainer(pod, query);
  const stdin = readFlag(query, "stdin");
  const stdout = readFlag(query, "stdout");
  const stderr = readFlag(query, "stderr");
  if (!stdin && !stdout && !stderr)
    throw badRequest("you must specify at least 1 of stdin, stdout, stderr");
  const command = query.getAll("command");
  if (name === "exec" && command.length === 0)
    throw badRequest("you must specify at least one command for the container");
  const action =
    name === "exec"
      ? ({ kind: "exec", command, stdin, tty: readFlag(query, "tty") } as const)
      : ({ kind: "attach", stdin } as const);
  return { request: { ...getPodTask(pod), container, action }, stdout, stderr };
}

function selectContainer({ metadata, spec }: Pod, query: URLSearchParams): string {
  const requested = query.get("container") ?? "";
  const names = listContainers(spec).map(({ name }) => name);
  if (names.includes(requested)) return requested;
  if (requested !== "")
    throw badRequest(`container ${requested} is not valid for pod ${metadata.name}`);
  const [only, ...others] = spec.containers;
  if (only !== undefined && others.length === 0) return only.name;
  throw badRequest(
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
  if (previous) throw badRequest(`previous terminated ${subject} not found`);
  if (state?.waiting !== undefined)
    throw badRequest(`${subject} is waiting to start: ${state.waiting.reason ?? "unknown"}`);
}

function readSince(query: URLSearchParams, now: number): number {
  const seconds = readInteger(query, "sinceSeconds", 1);
  const time = query.get("sinceTime") ?? "";
  if (time === "") return seconds === undefined ? 0 : Math.max(0, now - seconds * 1000);
  if (seconds !== undefined)
    throw badRequest("at most one of `sinceTime` or `sinceSeconds` may be specified");
  const sinceMs = parseTime(time);
  if (sinceMs === undefined) throw badRequest(`sinceTime: "${time}" is not an RFC 3339 time`);
  return sinceMs;
}

function readInteger(query: URLSearchParams, name: string, minimum: number): number | undefined {
  const value = query.get(name) ?? "";
  if (value === "") return undefined;
  if (!/^\d{1,15}$/.test(value) || Number(value) < minimum)
    throw badRequest(
      `${name}: Invalid value: "${value}": must be an integer of at least ${minimum}`,
    );
  return Number(value);
}
