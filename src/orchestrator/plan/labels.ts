import type { ServiceSpec } from "../../model/index.ts";

/** Labels of a service that ask for what Docker's API has no field for. Any client can set them. */

/** `spread` or `binpack`: how nodes are chosen. */
export const PLACEMENT_LABEL = "kvorum.placement";
/** How many tasks an update replaces before it waits to be promoted. */
export const CANARY_LABEL = "kvorum.update.canary";
/** How long a new task may take to come up in an update, such as `5m`. */
export const UPDATE_DEADLINE_LABEL = "kvorum.update.deadline";
/** When a job runs: a cron expression, such as `0 3 * * *`. */
export const SCHEDULE_LABEL = "kvorum.schedule";
/** The time zone it is meant in, such as `Europe/Paris`; UTC without one. */
export const TIME_ZONE_LABEL = "kvorum.schedule.timezone";
/** What becomes of a run that is due while the one before goes on: `forbid` leaves it out, `allow` begins it beside, `replace` ends the one before. */
export const OVERLAP_LABEL = "kvorum.schedule.overlap";
/** `auto`: its tasks move to nodes with more room by themselves, as when a node joins. */
export const REBALANCE_LABEL = "kvorum.rebalance";
/** `cache`: the service's local volumes are disposable and do not bind its slots to nodes. */
export const VOLUMES_LABEL = "kvorum.volumes";

/** A label of the cluster: how long a node keeps its tasks after its agent is stopped, e.g. `2m`. */
export const RESTART_GRACE_LABEL = "kvorum.restart-grace";

/** The word that a label has, however it was written; `undefined`: there is no such label. */
export function wordIn({ Labels }: Pick<ServiceSpec, "Labels">, label: string): string | undefined {
  return Labels[label]?.trim().toLowerCase();
}
