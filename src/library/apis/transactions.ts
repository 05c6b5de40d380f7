import {
  type Client,
  decodeKvPair,
  type KvPair,
  type KvWriteOptions,
  rejectEmptyFields,
  rejectUnknownFields,
  toBytes,
  warnOnce,
} from "../../api/client/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import { getOwnEntry } from "../../lib/util/objects.ts";
import { send } from "./request.ts";

interface WriteFields {
  readonly value: Uint8Array | string;
  readonly flags?: number | bigint;
}

/** One step of a transaction. `index` is a key's modify index; `cas` takes 0 for a new key. */
export type KvOperation = { readonly key: string } & (
  | { readonly verb: "get" | "get-or-empty" | "get-tree" | "check-not-exists" }
  | { readonly verb: "delete" | "delete-tree" }
  | { readonly verb: "check-index" | "delete-cas"; readonly index: number }
  | { readonly verb: "check-session"; readonly session: string }
  | ({ readonly verb: "set"; readonly expiresAfter?: string } & WriteFields)
  | ({ readonly verb: "cas"; readonly index: number; readonly expiresAfter?: string } & WriteFields)
  | ({ readonly verb: "lock" | "unlock"; readonly session: string } & WriteFields)
);

/**
 * In `entries`, only reads include the value. Deletions produce no entry, and neither do keys that
 * the token may not read. `index` is that of the write, or "0" if unknown. It is not enumerable.
 */
export type TransactionResult =
  | { readonly committed: true; readonly entries: readonly KvPair[]; readonly index?: string }
  | {
      readonly committed: false;
      /** `operation` is the position of the failed step. */
      readonly errors: readonly { readonly operation: number; readonly message: string }[];
    };

interface TransactionResponse {
  readonly Results: readonly { readonly KV: JsonValue }[] | null;
  readonly Errors: readonly { readonly OpIndex: number; readonly What: string }[] | null;
}

const ROLLED_BACK_STATUS = 409;
/** The fields that each verb uses, besides its key. The API ignores the others. */
const OPERATION_FIELDS: Readonly<Record<KvOperation["verb"], readonly string[]>> = {
  get: [],
  "get-or-empty": [],
  "get-tree": [],
  "check-not-exists": [],
  "check-index": ["index"],
  "check-session": ["session"],
  set: ["value", "flags", "expiresAfter"],
  cas: ["value", "flags", "expiresAfter", "index"],
  lock: ["value", "flags", "session"],
  unlock: ["value", "flags", "session"],
  delete: [],
  "delete-cas": ["index"],
  "delete-tree": [],
};

/** Applies all operations or none. A failed condition is a result, not an error. */
export async function runTransaction(
  client: Client,
  operations: readonly KvOperation[],
  options: KvWriteOptions,
): Promise<TransactionResult> {
  rejectUnknownFields("A transaction", options, [
    "signal",
    "timeoutMs",
    "datacenter",
    "idempotencyKey",
    "message",
  ]);
  const query = { dc: options.datacenter };
  const body = operations.map(encodeOperation);
  const request = { path: "/v1/txn", query, body, otherStatuses: [ROLLED_BACK_STATUS] };
  const hasLifetime = operations.some((operation) => getLifetime(operation) !== undefined);
  const put = { ...request, method: "PUT", hasLifetime } as const;
  const { value, index } = await send<TransactionResponse>(client, put, options);
  const { Results, Errors } = value;
  const errors = (Errors ?? []).map(({ OpIndex, What }) => ({ operation: OpIndex, message: What }));
  if (errors.length > 0) return { committed: false, errors };
  const entries = (Results ?? []).map(({ KV }) => decodeKvPair(KV));
  // Programs compare and serialize the result, so the index stays out of both.
  return Object.defineProperty({ committed: true, entries }, "index", { value: index });
}

function getLifetime(operation: KvOperation): string | undefined {
  return "expiresAfter" in operation ? operation.expiresAfter : undefined;
}

/** Throws `BadRequestError` for a step that would select all keys, or ignore one of its fields. */
function validateOperation(operation: KvOperation, position: number): void {
  const subject = `Step ${position} of the transaction (${operation.verb})`;
  if (typeof operation.key !== "string" || (operation.key === "" && operation.verb !== "get-tree"))
    throw new BadRequestError(`${subject} needs a key. For a tree, key is the prefix`);
  if (operation.verb === "check-session" && typeof operation.session !== "string")
    throw new BadRequestError(`${subject} needs a session`);
  const fields = getOwnEntry(OPERATION_FIELDS, operation.verb);
  if (fields === undefined) throw new BadRequestError(`${subject} has an unknown verb`);
  rejectUnknownFields(subject, operation, ["verb", "key", ...fields]);
  rejectEmptyFields(subject, operation, ["index", "session"]);
  if (operation.key.startsWith("/"))
    warnOnce("A key that begins with a slash can be read only by a transaction. Omit the slash");
}

function encodeOperation(operation: KvOperation, position: number): object {
  validateOperation(operation, position);
  return {
    KV: {
      Verb: operation.verb,
      Key: operation.key,
      ...("index" in operation && { Index: operation.index }),
      ...("session" in operation && { Session: operation.session }),
      ...(getLifetime(operation) !== undefined && { ExpiresAfter: getLifetime(operation) }),
      ...("value" in operation && {
        Value: toBytes(operation.value).toString("base64"),
        Flags: operation.flags ?? 0,
      }),
    },
  };
}
