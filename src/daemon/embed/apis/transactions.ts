import { type Client, decodeKvPair, type KvPair } from "../../../api/client/index.ts";
import type { JsonValue } from "../../../lib/util/json.ts";
import { type RequestOptions, write } from "./request.ts";

interface WriteFields {
  readonly value: Uint8Array | string;
  readonly flags?: number | bigint;
}

/** One step of a transaction. `index` is a key's modify index, or 0 for a key that must be new. */
export type KvOperation = { readonly key: string } & (
  | { readonly verb: "get" | "get-or-empty" | "get-tree" | "check-not-exists" }
  | { readonly verb: "delete" | "delete-tree" }
  | { readonly verb: "check-index" | "delete-cas"; readonly index: number }
  | { readonly verb: "check-session"; readonly session: string }
  | ({ readonly verb: "set" } & WriteFields)
  | ({ readonly verb: "cas"; readonly index: number } & WriteFields)
  | ({ readonly verb: "lock" | "unlock"; readonly session: string } & WriteFields)
);

/** In `entries`, only reads include the value. Deletions produce no entry. */
export type TransactionResult =
  | { readonly committed: true; readonly entries: readonly KvPair[] }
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

/** Applies all operations or none. A failed condition is a result, not an error. */
export async function runTransaction(
  client: Client,
  operations: readonly KvOperation[],
  options: RequestOptions,
): Promise<TransactionResult> {
  const body = operations.map(encodeOperation);
  const request = { path: "/v1/txn", body, otherStatuses: [ROLLED_BACK_STATUS] };
  const { Results, Errors } = await write<TransactionResponse>(client, request, options);
  const errors = (Errors ?? []).map(({ OpIndex, What }) => ({ operation: OpIndex, message: What }));
  if (errors.length > 0) return { committed: false, errors };
  return { committed: true, entries: (Results ?? []).map(({ KV }) => decodeKvPair(KV)) };
}

function encodeOperation(operation: KvOperation): object {
  return {
    KV: {
      Verb: operation.verb,
      Key: operation.key,
      ...("index" in operation && { Index: operation.index }),
      ...("session" in operation && { Session: operation.session }),
      ...("value" in operation && {
        Value: Buffer.from(operation.value).toString("base64"),
        Flags: operation.flags ?? 0,
      }),
    },
  };
}
