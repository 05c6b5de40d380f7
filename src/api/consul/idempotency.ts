// The headers with which a caller repeats a write safely.
import { createHash } from "node:crypto";
import { BadRequestError } from "../../lib/util/errors.ts";
import {
  type CallerKey,
  WRITER_LENGTH,
  type WriteMark,
  type WriteOptions,
} from "../../model/index.ts";
import { parseWriteOptions } from "./reads.ts";
import type { HttpApiRequest } from "./request.ts";
import type { RouteContext, RouteParameter } from "./route.ts";

export const IDEMPOTENCY_PARAMETERS: readonly RouteParameter[] = [
  {
    name: "Idempotency-Key",
    in: "header",
    kind: "text",
    description:
      "A unique text. A repeat with the same key has no effect, and gets the first response",
  },
  {
    name: "Idempotency-Since",
    in: "header",
    kind: "text",
    description: "A mark from /v1/status/idempotency that precedes the first attempt",
  },
];

/** Parameters that do not change what a write does. */
const UNHASHED_PARAMETER = /^(token|dc|pretty)(=|$)|^$/;
const REQUEST_HASH_BYTES = 6;

/** Like `parseWriteOptions`, but with the caller's key. Throws an error with code `bad-request`. */
export function parseKeyedWriteOptions(call: HttpApiRequest, context: RouteContext): WriteOptions {
  const options = parseWriteOptions(call, context);
  const key = call.header("idempotency-key");
  if (key === "") return options;
  const { datacenter, token } = options;
  return { datacenter, token, callerKey: parseCallerKey(call, key, token) };
}

function parseCallerKey(call: HttpApiRequest, header: string, token: string): CallerKey {
  // The header's specification quotes the key, and most clients do not.
  const key = /^"(.*)"$/.exec(header)?.[1] ?? header;
  if (!/^[ -~]{1,255}$/.test(key))
    throw new BadRequestError("Idempotency-Key must have 1 to 255 printable ASCII characters");
  const writer = createHash("sha256").update(`${key}\n${token}`).digest("base64url");
  const query = /\?(.*)/.exec(call.source.url)?.[1] ?? "";
  const parameters = query.split("&").filter((one) => !UNHASHED_PARAMETER.test(one));
  const target = JSON.stringify([call.method, call.path, parameters.sort()]);
  const hash = createHash("sha256").update(target).update(call.body).digest();
  return {
    writer: writer.slice(0, WRITER_LENGTH),
    requestHash: hash.readUIntBE(0, REQUEST_HASH_BYTES),
    mark: parseMark(call.header("idempotency-since")),
  };
}

export function formatMark({ epoch, index }: WriteMark): string {
  return `${epoch}-${index}`;
}

function parseMark(text: string): WriteMark | undefined {
  if (text === "") return undefined;
  const [, epoch, index] = /^([0-9a-f]{0,12})-(\d{1,15})$/.exec(text) ?? [];
  if (epoch === undefined)
    throw new BadRequestError("Idempotency-Since must be the Since of GET /v1/status/idempotency");
  return { epoch, index: Number(index) };
}
