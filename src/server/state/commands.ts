import { CHECKPOINT_COMMANDS } from "./checkpoint.ts";
import type { RaiseVersionCommand } from "./cluster-version.ts";
import { HISTORY_COMMANDS } from "./history/commands.ts";
import { OBJECT_COMMANDS } from "./objects/commands.ts";
import type { CommandOutcome } from "./outcome.ts";
import { RECEIPT_COMMANDS } from "./receipts/commands.ts";
import type { RestoreStep } from "./restore/step.ts";
import { AUTOPILOT_COMMANDS } from "./tables/autopilot.ts";
import { COORDINATE_COMMANDS } from "./tables/coordinates.ts";
import { KV_COMMANDS } from "./tables/kv.ts";
import { KV_EXPIRY_COMMANDS } from "./tables/kv-expiry.ts";
import { KV_TOMBSTONE_COMMANDS } from "./tables/kv-tombstones.ts";
import { MAINTENANCE_COMMANDS } from "./tables/maintenance.ts";
import { QUERY_COMMANDS } from "./tables/queries.ts";
import { CATALOG_COMMANDS } from "./tables/register.ts";
import { SESSION_COMMANDS } from "./tables/sessions.ts";
import { TXN_COMMANDS } from "./txn.ts";

/** The commands that change tables. The store itself applies `restore` and `version.raise`. */
export const STATE_MACHINE_COMMANDS = {
  ...KV_COMMANDS,
  ...KV_EXPIRY_COMMANDS,
  ...KV_TOMBSTONE_COMMANDS,
  ...SESSION_COMMANDS,
  ...CATALOG_COMMANDS,
  ...MAINTENANCE_COMMANDS,
  ...TXN_COMMANDS,
  ...AUTOPILOT_COMMANDS,
  ...QUERY_COMMANDS,
  ...COORDINATE_COMMANDS,
  ...OBJECT_COMMANDS,
  ...HISTORY_COMMANDS,
  ...CHECKPOINT_COMMANDS,
  ...RECEIPT_COMMANDS,
};

type Commands = typeof STATE_MACHINE_COMMANDS;
export type TableCommandType = keyof Commands;
export type CommandType = TableCommandType | "restore" | "version.raise";

/** The body type of each command. */
export type CommandBodies = {
  readonly [K in TableCommandType]: Parameters<Commands[K]["apply"]>[1];
} & {
  readonly restore: RestoreStep;
  readonly "version.raise": RaiseVersionCommand;
};
/** The result type that each command returns to its proposer. */
export type CommandResults = {
  readonly [K in TableCommandType]: ReturnType<Commands[K]["apply"]>;
} & {
  readonly restore: CommandOutcome<undefined>;
  readonly "version.raise": CommandOutcome<undefined>;
};
export type Command<T extends CommandType = CommandType> = {
  readonly [K in T]: { readonly type: K; readonly body: CommandBodies[K] };
}[T];
