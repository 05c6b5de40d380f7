import { parseJson } from "../../lib/util/encoding/json-parse.ts";
import { isJsonObject, type JsonValue, writeJson } from "../../lib/util/json.ts";

/** Selects which of a task's log lines to return. */
export interface TaskLogOptions {
  readonly stdout: boolean;
  readonly stderr: boolean;
  /** Maximum number of existing lines to return, or -1 for all. */
  readonly tail: number;
  /** Start of the time range, in Unix milliseconds. */
  readonly sinceMs: number;
  /** End of the time range, or 0 for no end. */
  readonly untilMs: number;
  /** Continues to stream new lines. */
  readonly follow: boolean;
  /** The name of one of the task's containers. Defaults to the main container. */
  readonly container?: string | undefined;
  /** If true, returns the logs of the container's previous run, before its last restart. */
  readonly previous?: boolean | undefined;
}

export interface LogLine {
  readonly stream: "stdout" | "stderr";
  /** When the line was received, in Unix milliseconds. */
  readonly at: number;
  /** The line without its trailing newline. */
  readonly text: Uint8Array;
  /** Set if no newline follows the text, because the output ends there or the line is very long. */
  readonly isPartial?: boolean;
}

/** A batch of one task's log lines, oldest first, sent to a log reader. */
export interface TaskLogChunk {
  readonly taskId: string;
  readonly lines: readonly LogLine[];
  /** True for the task's final chunk. */
  readonly isLast: boolean;
  /** Why the logs cannot be read, or empty on success. */
  readonly fault: string;
}

/** The service or task whose logs are requested. */
export type LogSource = { readonly serviceId: string } | { readonly taskId: string };

/** An event in the stream of task logs collected from all nodes. */
export type TaskLogEvent =
  | { readonly kind: "lines"; readonly taskId: string; readonly lines: readonly LogLine[] }
  /** Reading this task's logs failed, either at the start or partway through. */
  | { readonly kind: "fault"; readonly taskId: string; readonly fault: string }
  /** These nodes did not respond, so their tasks' logs are missing. */
  | {
      readonly kind: "missing";
      readonly nodes: readonly { readonly id: string; readonly name: string }[];
      /** A missing node that responds again, and the task whose fault reported its absence. */
      readonly recovered?: { readonly id: string; readonly name: string; readonly taskId: string };
    };

/** One line in the response of `GET /v1/workload/logs`. */
export type ServiceLogRecord =
  | (Omit<LogLine, "text"> & {
      readonly kind: "line";
      readonly taskId: string;
      readonly text: string;
    })
  | Exclude<TaskLogEvent, { readonly kind: "lines" }>;

export interface LogRequestEvent {
  /** The ID of the log session to which nodes send their logs. */
  readonly session: string;
  readonly of: LogSource;
  readonly logOptions: TaskLogOptions;
}

/** Encodes a log request compactly, because a gossip event holds only a few hundred bytes. */
export function encodeLogRequest({ session, of: logSource, logOptions }: LogRequestEvent): Buffer {
  const streams = (logOptions.stdout ? 1 : 0) + (logOptions.stderr ? 2 : 0);
  const source = "taskId" in logSource ? { T: logSource.taskId } : { S: logSource.serviceId };
  return Buffer.from(
    writeJson({
      ID: session,
      ...source,
      O: streams,
      N: logOptions.tail,
      A: logOptions.sinceMs,
      B: logOptions.untilMs,
      F: logOptions.follow,
      ...(logOptions.container === undefined ? {} : { C: logOptions.container }),
      ...(logOptions.previous === true && { P: true }),
    }),
  );
}

/**
 * Decodes a log request, or returns `undefined` if it is malformed. The payload is untrusted,
 * because any gossip member can send events.
 */
export function decodeLogRequest(payload: Uint8Array): LogRequestEvent | undefined {
  let json: JsonValue;
  try {
    json = parseJson(Buffer.from(payload).toString("utf8"));
  } catch {
    return undefined;
  }
  if (!isJsonObject(json)) return undefined;
  const {
    ID: session,
    T: taskId,
    S: serviceId,
    O: streams,
    N: tail,
    A: sinceMs,
    B: untilMs,
    F: follow,
    C: container,
    P: previous,
  } = json;
  const logSource =
    typeof taskId === "string"
      ? { taskId }
      : typeof serviceId === "string"
        ? { serviceId }
        : undefined;
  if (typeof session !== "string" || logSource === undefined) return undefined;
  const [all, last, from, to] = [streams, tail, sinceMs, untilMs].map(Number);
  if (
    all === undefined ||
    last === undefined ||
    from === undefined ||
    to === undefined ||
    [all, last, from, to].some(Number.isNaN)
  )
    return undefined;
  return {
    session,
    of: logSource,
    logOptions: {
      stdout: (all & 1) !== 0,
      stderr: (all & 2) !== 0,
      tail: last,
      sinceMs: from,
      untilMs: to,
      follow: follow === true,
      ...(typeof container === "string" && { container }),
      ...(previous === true && { previous }),
    },
  };
}
