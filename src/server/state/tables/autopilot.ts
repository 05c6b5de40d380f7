import { optional, record, whole } from "../../../lib/util/shape.ts";
import { type AutopilotConfig, autopilotGiven } from "../../../model/index.ts";
import { command } from "../command.ts";
import { type Indexed, indexed } from "../indexed.ts";
import { FALSE, TRUE } from "../outcome.ts";
import { type Reading, TOPIC, watchTopics } from "../reading.ts";
import type { WriteTx } from "../tx.ts";
import type { WatchSet } from "../watch.ts";
import { AUTOPILOT_KEY } from "./definitions.ts";

export const AUTOPILOT_COMMANDS = {
  /** `cas` `undefined`: always. */
  "autopilot.set": command({
    number: 8,
    since: 0,
    body: record<{ readonly config: Omit<AutopilotConfig, "createIndex" | "modifyIndex">; readonly cas: number | undefined }>({
      config: autopilotGiven,
      cas: optional(whole),
    }),
    apply: (tx, { config, cas }) => (applyAutopilotSet(tx, config, cas) ? TRUE : FALSE),
  }),
};

/** Sets autopilot's settings. False: `cas` was given and is not the index of what stands there (0: of nothing). */
export function applyAutopilotSet(tx: WriteTx, given: Omit<AutopilotConfig, "createIndex" | "modifyIndex">, cas: number | undefined): boolean {
  const old = tx.tables.autopilot.rows.get(AUTOPILOT_KEY);
  if (cas !== undefined && cas !== (old?.modifyIndex ?? 0)) return false;
  tx.tables.autopilot.put({ ...given, createIndex: old?.createIndex ?? tx.index, modifyIndex: tx.index });
  tx.bump("autopilot-config");
  tx.changedTopic(TOPIC.autopilot);
  return true;
}

export function readAutopilot(from: Reading, watch?: WatchSet): Indexed<AutopilotConfig | undefined> {
  watchTopics(from, watch, TOPIC.autopilot);
  return indexed(from.tables.indexOf("autopilot-config"), from.tables.autopilot.rows.get(AUTOPILOT_KEY));
}
