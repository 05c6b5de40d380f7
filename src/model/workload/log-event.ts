import { parseJson } from "../../lib/util/encoding/json-parse.ts";
import { isJsonObject, type JsonValue, writeJson } from "../../lib/util/json.ts";
import type { LogSource, TaskLogOptions } from "./logs.ts";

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
