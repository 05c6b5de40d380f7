import { type ErrorCode, KvorumError } from "../util/errors.ts";
import { isJsonObject } from "../util/json.ts";
import { parseJson } from "../util/json-parse.ts";

/** The engine's refusal: its status, and its own words as the message. */
export class EngineFault extends KvorumError {
  override readonly name = "EngineFault";
  readonly status: number;

  constructor(status: number, message: string) {
    super(codeOf(status), message);
    this.status = status;
  }
}

const CODES: Readonly<Record<number, ErrorCode>> = { 400: "bad-request", 403: "permission-denied", 404: "not-found", 409: "conflict", 503: "unavailable" };

function codeOf(status: number): ErrorCode {
  return CODES[status] ?? "internal";
}

/** What an answer with a bad status says: its `message`, else its text. */
export function faultOf(status: number, body: Buffer): EngineFault {
  const text = body.toString("utf8").trim();
  const said = messageIn(text);
  return new EngineFault(status, said ?? (text === "" ? `The engine answered with status ${status}` : text));
}

function messageIn(text: string): string | undefined {
  if (!text.startsWith("{")) return undefined;
  try {
    const value = parseJson(text);
    const message = isJsonObject(value) ? value["message"] : undefined;
    return typeof message === "string" ? message : undefined;
  } catch {
    return undefined; // no JSON after all: the text itself is the message
  }
}
