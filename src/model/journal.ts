import type { ByteString } from "../lib/util/byte-string.ts";

/** What happened, as one server saw it. */
export type Happening =
  /** Another server leads, or none does: then `leader` is empty. */
  | { readonly kind: "leader"; readonly term: number; readonly leader: string }
  /** This server takes part in an election. */
  | { readonly kind: "election"; readonly term: number; readonly candidate: string }
  | { readonly kind: "member"; readonly node: string; readonly change: MemberChange }
  /** Somebody hears nothing of the node any more; it may still speak for itself. */
  | { readonly kind: "suspicion"; readonly node: string; readonly accusers: readonly string[] }
  /** `before` is empty for a check that is new. */
  | {
      readonly kind: "check";
      readonly node: string;
      readonly check: string;
      readonly name: string;
      readonly service: string;
      readonly status: string;
      readonly before: string;
      readonly output: string;
    }
  | { readonly kind: "deployment"; readonly service: string; readonly change: DeploymentChange; readonly message: string }
  | KeyHappening
  /** The whole state was replaced. */
  | { readonly kind: "restore" };

export type MemberChange = "join" | "leave" | "failed" | "forgotten";
/** What a user did to a service of the orchestrator, or how far its update has got. */
export type DeploymentChange =
  | "created"
  | "changed"
  | "removed"
  | "updating"
  | "paused"
  | "completed"
  | "rollback_started"
  | "rollback_paused"
  | "rollback_completed";

/** A write to the store of keys, at its index. With `delete-tree` the key is what all that was deleted begins with. */
export interface KeyHappening {
  readonly kind: "key";
  readonly key: ByteString;
  readonly change: "set" | "lock" | "unlock" | "delete" | "delete-tree";
  readonly index: number;
  /** `undefined` where there is none. */
  readonly value: ByteString | undefined;
  readonly before: ByteString | undefined;
}

export const HAPPENINGS = [
  "leader",
  "election",
  "member",
  "suspicion",
  "check",
  "deployment",
  "key",
  "restore",
] as const satisfies readonly Happening["kind"][];

export interface JournalEvent {
  /** From 1, in the order in which the server heard of them. */
  readonly id: number;
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly what: Happening;
}

/** What a reader wants of a journal. */
export interface JournalRequest {
  /** The journal that `after` is of; empty: whichever there is. */
  readonly journal: string;
  readonly after: number;
  /** At most so many, the newest ones. */
  readonly limit: number;
  /** Empty: all. */
  readonly kinds: readonly Happening["kind"][];
  /** Of keys that begin so alone; with `values` of this very key, with what it held. */
  readonly key: ByteString | undefined;
  readonly values: boolean;
  /** How long to wait for the next one when there is none. */
  readonly waitMs: number;
}

export interface JournalPage {
  /** Changes when the server starts anew: numbers of another one mean nothing here. */
  readonly journal: string;
  readonly server: string;
  /** To go on from: the last one that there is, shown or not. */
  readonly last: number;
  /** Some that came after `after` are no longer kept, or `after` was of another journal. */
  readonly hasGap: boolean;
  /** The oldest first. */
  readonly events: readonly JournalEvent[];
}
