import type { ServiceSpec } from "../../model/index.ts";

/** Service labels for features that Docker's API has no field for. Any client can set them. */

/** The placement strategy: `spread` or `binpack`. */
export const PLACEMENT_LABEL = "kvorum.placement";
/** How many tasks an update replaces before it waits to be promoted. */
export const CANARY_LABEL = "kvorum.update.canary";
/** How long a new task may take to start during an update, such as `5m`. */
export const UPDATE_DEADLINE_LABEL = "kvorum.update.deadline";
/** When a job runs: a cron expression, such as `0 3 * * *`. */
export const SCHEDULE_LABEL = "kvorum.schedule";
/** The time zone of the schedule, such as `Europe/Paris`. Defaults to UTC. */
export const TIME_ZONE_LABEL = "kvorum.schedule.timezone";
/**
 * What to do when a run is due while the previous one is active: `forbid` skips it, `allow` runs
 * both, and `replace` stops the previous one.
 */
export const OVERLAP_LABEL = "kvorum.schedule.overlap";
/**
 * If set to `auto`, tasks move to less loaded nodes automatically, for example when a node joins.
 */
export const REBALANCE_LABEL = "kvorum.rebalance";
/**
 * If set to `cache`, the service's local volumes are disposable and do not pin its tasks to nodes.
 */
export const VOLUMES_LABEL = "kvorum.volumes";

/**
 * Cluster label for how long a node keeps its tasks after its agent stops gracefully, such as `2m`.
 */
export const RESTART_GRACE_LABEL = "kvorum.restart-grace";

/** Returns a label's value, trimmed and in lower case, or `undefined` if it is not set. */
export function getNormalizedLabel(
  { Labels }: Pick<ServiceSpec, "Labels">,
  label: string,
): string | undefined {
  return Labels[label]?.trim().toLowerCase();
}
