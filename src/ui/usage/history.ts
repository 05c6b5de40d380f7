import type { TaskUsageColumns, UsageTimeline } from "../../model/index.ts";

/** The samples of a node or service. A column is `null` where a sample is missing. */
export type UsageHistory = UsageTimeline & TaskUsageColumns;

export interface UsageSeriesSummary {
  /** Undefined if there is no recent sample. */
  readonly latest: number | undefined;
  readonly peak: number | undefined;
}

/** A sample counts as current for this long, because samples reach the leader with a delay. */
const MAX_SAMPLE_AGE_SECONDS = 20;

export function summarizeUsageSeries(
  column: readonly (number | null)[],
  stepSeconds: number,
): UsageSeriesSummary {
  const recent = column.slice(-1 - Math.ceil(MAX_SAMPLE_AGE_SECONDS / stepSeconds));
  const samples = column.filter((value) => value !== null);
  return {
    latest: recent.findLast((value) => value !== null) ?? undefined,
    peak: samples.length === 0 ? undefined : Math.max(...samples),
  };
}
