import { record } from "../../../lib/util/schema.ts";
import { defineCommand } from "../command.ts";
import { COMMAND_RESULT_VOID } from "../outcome.ts";
import { REPLAY_RULES } from "../replay-rules.ts";

export const RECEIPT_COMMANDS = {
  /** Changes nothing. Its claim records the outcome of a write that needed no other command. */
  "write.settle": defineCommand({
    number: 41,
    since: REPLAY_RULES.claims,
    body: record<Record<never, never>>({}),
    neverHalfDone: true,
    apply: () => COMMAND_RESULT_VOID,
  }),
};
