import { integerSchema, optional, record } from "../../../lib/util/schema.ts";
import { type AutopilotConfig, autopilotInputSchema } from "../../../model/index.ts";
import { defineCommand } from "../command.ts";
import { createIndexedResult, type IndexedResult } from "../indexed.ts";
import { COMMAND_RESULT_FALSE, COMMAND_RESULT_TRUE } from "../outcome.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WriteTx } from "../tx.ts";
import type { WatchSet } from "../watch.ts";
import { AUTOPILOT_KEY } from "./definitions.ts";

export const AUTOPILOT_COMMANDS = {
  /** The write is unconditional if `cas` is undefined. */
  "autopilot.set": defineCommand({
    number: 8,
    since: 0,
    body: record<{
      readonly config: Omit<AutopilotConfig, "createIndex" | "modifyIndex">;
      readonly cas: number | undefined;
    }>({
      config: autopilotInputSchema,
      cas: optional(integerSchema),
    }),
    apply: (tx, { config, cas }) =>
      applyAutopilotSet(tx, config, cas) ? COMMAND_RESULT_TRUE : COMMAND_RESULT_FALSE,
  }),
};

/**
 * Sets the autopilot configuration. Returns false if `cas` is set and differs from the current
 * modify index (0 if there is none).
 */
function applyAutopilotSet(
  tx: WriteTx,
  input: Omit<AutopilotConfig, "createIndex" | "modifyIndex">,
  cas: number | undefined,
): boolean {
  const old = tx.tables.autopilot.rows.get(AUTOPILOT_KEY);
  if (cas !== undefined && cas !== (old?.modifyIndex ?? 0)) return false;
  tx.tables.autopilot.put({
    ...input,
    createIndex: old?.createIndex ?? tx.index,
    modifyIndex: tx.index,
  });
  tx.bump("autopilot-config");
  tx.changedTopic(WATCH_TOPICS.autopilot);
  return true;
}

export function readAutopilot(
  from: TableReadContext,
  watch?: WatchSet,
): IndexedResult<AutopilotConfig | undefined> {
  watchTopics(from, watch, WATCH_TOPICS.autopilot);
  const index = from.tables.indexOf("autopilot-config");
  return createIndexedResult(index, from.tables.autopilot.rows.get(AUTOPILOT_KEY));
}
