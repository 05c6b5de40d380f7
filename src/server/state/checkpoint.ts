import { record, stringSchema } from "../../lib/util/schema.ts";
import { defineCommand } from "./command.ts";
import { COMMAND_RESULT_VOID } from "./outcome.ts";

export const CHECKPOINT_COMMANDS = {
  /** Changes nothing. It marks the point in the log at which the servers compare their tables. */
  checkpoint: defineCommand({
    number: 33,
    since: 9,
    body: record<{ readonly id: string }>({ id: stringSchema }),
    apply(tx, { id }) {
      tx.events.push({ kind: "checkpoint", id });
      return COMMAND_RESULT_VOID;
    },
  }),
};
