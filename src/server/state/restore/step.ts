import {
  booleanSchema,
  bytesSchema,
  discriminatedUnion,
  integerSchema,
  oneOf,
  optional,
  record,
  type Schema,
  stringSchema,
} from "../../../lib/util/schema.ts";
import type { RestoreUndo, SnapshotOrigin } from "../../../model/index.ts";

export interface KeepOptions {
  /** Accessor ID of the token that requested the restore; empty without ACLs. */
  readonly tokenId: string;
  /** Which ACLs apply afterward. With `backup`, the caller's token stays a management token. */
  readonly acls?: "current" | "backup" | undefined;
  /** Set if the snapshot is from another cluster. Only log versions before 12 read it. */
  readonly origin?: SnapshotOrigin | undefined;
  readonly undo?: RestoreUndo | undefined;
}

/**
 * One step of a restore. All steps go through the log, so every server reaches the same state at
 * the same index despite failures.
 */
export type RestoreStep =
  /** Starts a restore and discards any other one in progress. */
  | { readonly step: "begin"; readonly id: string }
  /** The next chunk of the snapshot. `number` starts at 0. */
  | {
      readonly step: "chunk";
      readonly id: string;
      readonly number: number;
      readonly bytes: Uint8Array;
    }
  /**
   * Replaces the state with the staged one. With `keep`, the cluster keeps its membership and the
   * caller's token (see `rules.ts`); without it, everything is replaced.
   */
  | {
      readonly step: "commit";
      readonly id: string;
      readonly chunks: number;
      readonly keep?: KeepOptions | undefined;
    }
  | { readonly step: "abort"; readonly id: string };

export const restoreStepSchema: Schema<RestoreStep> = discriminatedUnion<RestoreStep>("step", {
  begin: record<RestoreStep & { readonly step: "begin" }>({
    step: oneOf("begin"),
    id: stringSchema,
  }),
  chunk: record<RestoreStep & { readonly step: "chunk" }>({
    step: oneOf("chunk"),
    id: stringSchema,
    number: integerSchema,
    bytes: bytesSchema,
  }),
  commit: record<RestoreStep & { readonly step: "commit" }>({
    step: oneOf("commit"),
    id: stringSchema,
    chunks: integerSchema,
    keep: optional(
      record<KeepOptions>({
        tokenId: stringSchema,
        acls: optional(oneOf("current", "backup")),
        origin: optional(record<SnapshotOrigin>({ clusterId: stringSchema, index: integerSchema })),
        undo: optional(
          record<RestoreUndo>({
            node: stringSchema,
            path: stringSchema,
            hasReplacedAcls: booleanSchema,
          }),
        ),
      }),
    ),
  }),
  abort: record<RestoreStep & { readonly step: "abort" }>({
    step: oneOf("abort"),
    id: stringSchema,
  }),
});
