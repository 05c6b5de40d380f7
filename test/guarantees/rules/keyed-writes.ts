import { describeCall, type Evidence, type Findings } from "./rule.ts";

/** Checks that a write keeps its index while its client repeats it with an idempotency key. */
export function* checkKeyedWritesApplyOnce(evidence: Evidence): Findings {
  for (const { key, rememberedUntilMs, reports } of evidence.history.keyedWrites)
    for (const [at, report] of reports.entries()) {
      const previous = reports[at - 1];
      if (previous === undefined || report.toMs > rememberedUntilMs) continue;
      if (evidence.mayHaveRestored(previous.fromMs, report.toMs)) continue;
      yield report.index === previous.index
        ? undefined
        : `${key} was written at index ${previous.index} (${describeCall(previous)}), and again at ${report.index} (${describeCall(report)})`;
    }
}
