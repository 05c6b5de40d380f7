import {
  getDelayUntilNextPeriodMs,
  type Platform,
  RecurringTask,
} from "../../../lib/platform/index.ts";
import { MAX_WARNINGS_PER_AGENT, WARNING_REPORT_INTERVAL_MS } from "../../../model/index.ts";
import type { RunningAgent } from "../options.ts";

/**
 * Sends a client's repeated warnings to a server. A healthy agent sends nothing. A gossip tag would
 * show them to callers who may not read the log.
 */
export function reportRepeatedWarnings(
  { id, name, ownBackend }: Pick<RunningAgent, "id" | "name" | "ownBackend">,
  { clock, log }: Pick<Platform, "clock" | "log">,
): Disposable {
  const report = async (): Promise<void> => {
    const warnings = log.listRepeatedWarnings?.().slice(0, MAX_WARNINGS_PER_AGENT) ?? [];
    if (warnings.length === 0) return;
    const options = { datacenter: "", token: "" };
    await ownBackend.call("Internal.ReportWarnings", {
      agentId: id,
      node: name,
      warnings,
      options,
    });
  };
  const pauseMs = (): number => getDelayUntilNextPeriodMs(clock.now(), WARNING_REPORT_INTERVAL_MS);
  // Failing calls and tokens have reports of their own.
  const failed = (error: unknown): void => log.logger.debug("Failed to report warnings", { error });
  const task = new RecurringTask({ clock, run: report, pauseMs, failed });
  task.next(pauseMs());
  return task;
}
