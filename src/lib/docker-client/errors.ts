import { parseJson } from "../util/encoding/json-parse.ts";
import { type ErrorCode, KvorumError } from "../util/errors.ts";
import { isJsonObject } from "../util/json.ts";

/** An error response from the Docker Engine, with its HTTP status and message. */
export class DockerApiError extends KvorumError {
  override readonly name = "DockerApiError";
  readonly status: number;

  constructor(status: number, message: string) {
    super(toErrorCode(status), message);
    this.status = status;
  }
}

const CODES: Readonly<Record<number, ErrorCode>> = {
  400: "bad-request",
  403: "permission-denied",
  404: "not-found",
  409: "conflict",
  503: "unavailable",
};

function toErrorCode(status: number): ErrorCode {
  return CODES[status] ?? "internal";
}

/** Converts an error response to an error, using the JSON `message` field or else the body text. */
export function parseDockerError(status: number, body: Buffer): DockerApiError {
  const text = body.toString("utf8").trim();
  const message = parseErrorMessage(text);
  return new DockerApiError(
    status,
    message ?? (text === "" ? `The engine answered with status ${status}` : text),
  );
}

function parseErrorMessage(text: string): string | undefined {
  if (!text.startsWith("{")) return undefined;
  try {
    const value = parseJson(text);
    const message = isJsonObject(value) ? value["message"] : undefined;
    return typeof message === "string" ? message : undefined;
  } catch {
    return undefined; // Not JSON, so the text itself is the message.
  }
}
