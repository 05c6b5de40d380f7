import type { ConsistencyMode } from "../../../src/model/index.ts";
import type { History, Operation } from "../checkers/history.ts";

/** Client operations of the full-server simulation, as recorded for the checkers. */
export type StoreInput =
  | { readonly kind: "set"; readonly key: string; readonly value: string }
  | { readonly kind: "delete"; readonly key: string }
  /** A check-and-set write. `expected` is the key's value at `index`. */
  | {
      readonly kind: "cas";
      readonly key: string;
      readonly index: number;
      readonly expected: string | undefined;
      readonly value: string;
    }
  | { readonly kind: "get"; readonly key: string; readonly mode: ConsistencyMode }
  /** Sets two keys to the same value in one transaction. */
  | { readonly kind: "set-pair"; readonly value: string }
  | { readonly kind: "get-pair"; readonly mode: ConsistencyMode }
  | {
      readonly kind: "watch";
      readonly key: string;
      readonly minIndex: number;
      readonly waitMs: number;
    }
  | { readonly kind: "list"; readonly prefix: string }
  | { readonly kind: "session-create"; readonly ttlMs: number; readonly delayMs: number }
  | { readonly kind: "session-renew"; readonly session: string }
  | { readonly kind: "session-destroy"; readonly session: string }
  | {
      readonly kind: "acquire";
      readonly key: string;
      readonly session: string;
      readonly value: string;
    }
  | { readonly kind: "release"; readonly key: string; readonly session: string };

/** A KV entry returned by a read. */
export interface ObservedEntry {
  readonly key: string;
  readonly value: string;
  readonly session: string;
  readonly modifyIndex: number;
}

export type StoreOutput =
  /** Result of a write. */
  | { readonly kind: "done"; readonly done: boolean }
  | { readonly kind: "entry"; readonly entry: ObservedEntry | undefined; readonly index: number }
  | { readonly kind: "entries"; readonly entries: readonly ObservedEntry[]; readonly index: number }
  /** `id` is `undefined` if the session does not exist. */
  | { readonly kind: "session"; readonly id: string | undefined };

export type StoreHistory = History<StoreInput, StoreOutput>;
export type StoreOperation = Operation<StoreInput, StoreOutput>;

export function isDone(operation: StoreOperation): boolean {
  return operation.output?.kind === "done" && operation.output.done;
}
