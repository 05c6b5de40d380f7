import {
  getDelayUntilNextPeriodMs,
  type Platform,
  RecurringTask,
} from "../../../lib/platform/index.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import {
  type DueToken,
  MAX_WARNINGS_PER_AGENT,
  TOKEN_REPORT_INTERVAL_MS,
  WARNING_REPORT_INTERVAL_MS,
} from "../../../model/index.ts";
import type { RunningAgent } from "../options.ts";
import type { HeldTokenWatcher } from "./held-tokens.ts";

/**
 * Sends a client's repeated warnings and findings to a server. A healthy agent sends nothing. A
 * gossip tag would show them to callers who may not read the log.
 */
export function reportRepeatedWarnings(
  { id, name, ownBackend, pools }: Pick<RunningAgent, "id" | "name" | "ownBackend" | "pools">,
  heldTokens: Pick<HeldTokenWatcher, "due">,
  { clock, log }: Pick<Platform, "clock" | "log">,
): Disposable {
  let sent = { at: 0, dueTokens: [] as readonly DueToken[], hasRefusals: false };
  const report = async (): Promise<void> => {
    const warnings = log.listRepeatedWarnings?.().slice(0, MAX_WARNINGS_PER_AGENT) ?? [];
    const refusedAgents = pools?.listRefusedAgents?.() ?? [];
    const { due: dueTokens } = heldTokens;
    const at = clock.now();
    const hasRefusals = refusedAgents.length > 0;
    const isRepeatDue = dueTokens.length > 0 && at - sent.at >= TOKEN_REPORT_INTERVAL_MS;
    // The first empty report tells the server that the findings have ended.
    const isChanged = sent.hasRefusals || !deepEqual(dueTokens, sent.dueTokens);
    if (warnings.length === 0 && !hasRefusals && !isRepeatDue && !isChanged) return;
    const options = { datacenter: "", token: "" };
    await ownBackend.call("Internal.ReportWarnings", {
      agentId: id,
      node: name,
      warnings,
      refusedAgents,
      dueTokens,
      options,
    });
    sent = { at, dueTokens, hasRefusals };
  };
  const pauseMs = (): number => getDelayUntilNextPeriodMs(clock.now(), WARNING_REPORT_INTERVAL_MS);
  // Failing calls and tokens have reports of their own.
  const failed = (error: unknown): void => log.logger.debug("Failed to report warnings", { error });
  const task = new RecurringTask({ clock, run: report, pauseMs, failed });
  task.next(pauseMs());
  return task;
}
