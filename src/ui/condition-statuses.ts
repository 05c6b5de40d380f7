import type { Condition, ConditionStatus } from "../model/workload/index.ts";

/** A copy of the model's table, because the UI imports only types. A test compares the two. */
export const CONDITION_STATUSES: Readonly<Record<Condition, ConditionStatus>> = {
  running: "passing",
  ready: "passing",
  updating: "passing",
  starting: "none",
  restarting: "none",
  waiting: "none",
  stopping: "none",
  stopped: "none",
  completed: "none",
  paused: "none",
  unchecked: "none",
  degraded: "warning",
  draining: "warning",
  unready: "warning",
  unreachable: "warning",
  unschedulable: "warning",
  failing: "critical",
  failed: "critical",
  down: "critical",
};
