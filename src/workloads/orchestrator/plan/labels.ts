/**
 * Cluster label for how long a node keeps its tasks after its agent stops gracefully, such as `2m`.
 */
export const RESTART_GRACE_LABEL = "kvorum.restart-grace";
