import { BadRequestError } from "../../lib/util/errors.ts";

/** The kinds of data that a move between Consul and Kvorum can lose. */
export const LOSS_KINDS = [
  "auth-methods",
  "config-entries",
  "direct-writes",
  "expiry",
  "history",
  "lock-delays",
  "mesh",
  "namespaces",
  "newer-fields",
  "other",
  "peering",
  "server-services",
  "workloads",
] as const;
export type LossKind = (typeof LOSS_KINDS)[number];

export interface MigrationLoss {
  readonly kind: LossKind;
  readonly message: string;
}

/** Parses a comma-separated list. Throws `BadRequestError` for an unknown kind. */
export function parseLossKinds(text: string): readonly LossKind[] {
  const names = text.split(/[\s,]+/).filter((name) => name !== "");
  return names.map((name) => {
    const kind = LOSS_KINDS.find((known) => known === name.toLowerCase());
    if (kind !== undefined) return kind;
    throw new BadRequestError(`Unknown kind of loss "${name}". Use ${LOSS_KINDS.join(", ")}`);
  });
}

export function toLosses(kind: LossKind, messages: readonly string[]): readonly MigrationLoss[] {
  return messages.map((message) => ({ kind, message }));
}

/** Returns the command-line flag that accepts these losses. */
export function formatAcceptLossFlag(losses: readonly MigrationLoss[]): string {
  return `-accept-loss=${[...new Set(losses.map(({ kind }) => kind))].join(",")}`;
}
