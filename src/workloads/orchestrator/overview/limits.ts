/** How long a task failure stays in the overview after its slot has recovered. */
export const RECENT_FAILURE_WINDOW_MS = 15 * 60_000;
/** How long a failed update stays in the overview after its rollback has completed. */
export const RECENT_ROLLBACK_WINDOW_MS = 60 * 60_000;
/** Maximum number of problems that get remedies. Finding them examines every node. */
export const MAX_PROBLEMS_WITH_REMEDIES = 50;
/** Maximum number of claims per service that the overview reads to find their nodes. */
export const MAX_CLAIM_LOOKUPS = 4_000;
/** How long a claim may lack a volume, or an autoscaler its target, while a chart is installed. */
export const MAX_OBJECT_WAIT_MS = 60_000;
/** How long a task may take to stop, or an object to be deleted, after its grace period. */
export const MAX_STOP_DELAY_MS = 5 * 60_000;
