import { isJsonObject, type JsonValue, writeJson } from "../../lib/util/json.ts";
import { parseJson } from "../../lib/util/json-parse.ts";
import type { LogSource, TaskLogOptions } from "../../model/index.ts";

export interface LogQuestion {
  /** Under which the answers are handed in. */
  readonly session: string;
  readonly of: LogSource;
  readonly wish: TaskLogOptions;
}

/** Short, since a pool carries some hundred bytes an event. */
export function encodeQuestion({ session, of, wish }: LogQuestion): Buffer {
  const streams = (wish.stdout ? 1 : 0) + (wish.stderr ? 2 : 0);
  const source = "taskId" in of ? { T: of.taskId } : { S: of.serviceId };
  return Buffer.from(writeJson({ ID: session, ...source, O: streams, N: wish.tail, A: wish.sinceMs, B: wish.untilMs, F: wish.follow }));
}

/** `undefined` for what is no question: anybody may send events. */
export function decodeQuestion(payload: Uint8Array): LogQuestion | undefined {
  let said: JsonValue;
  try {
    said = parseJson(Buffer.from(payload).toString("utf8"));
  } catch {
    return undefined;
  }
  if (!isJsonObject(said)) return undefined;
  const { ID: session, T: taskId, S: serviceId, O: streams, N: tail, A: sinceMs, B: untilMs, F: follow } = said;
  const of = typeof taskId === "string" ? { taskId } : typeof serviceId === "string" ? { serviceId } : undefined;
  if (typeof session !== "string" || of === undefined) return undefined;
  const [all, last, from, to] = [streams, tail, sinceMs, untilMs].map(Number);
  if (all === undefined || last === undefined || from === undefined || to === undefined || [all, last, from, to].some(Number.isNaN)) return undefined;
  return { session, of, wish: { stdout: (all & 1) !== 0, stderr: (all & 2) !== 0, tail: last, sinceMs: from, untilMs: to, follow: follow === true } };
}
