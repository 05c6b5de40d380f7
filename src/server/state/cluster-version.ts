import { nonNegativeIntSchema, optional, record, stringSchema } from "../../lib/util/schema.ts";
import type { StateTables } from "./tables/tables.ts";

/** Body of `version.raise`, which the leader writes once every server has reported `version`. */
export interface RaiseVersionCommand {
  readonly version: number;
  /** The ID of the first epoch, if the store has none yet. */
  readonly epoch?: string | undefined;
}

export const raiseVersionCommandSchema = record<RaiseVersionCommand>({
  version: nonNegativeIntSchema,
  epoch: optional(stringSchema),
});

/** Returns the log version that a server needs in order to load these tables. */
export function getRequiredLogVersion({ objects }: StateTables): number {
  return Object.values(objects.rows).some((rows) => rows.size > 0) ? 1 : 0;
}
