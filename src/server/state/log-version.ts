/**
 * The newest log version that this build can read. A leader writes only data that every server of
 * its cluster can read, so that servers can be upgraded one at a time.
 *
 * - 0: commands 1 to 16. These servers do not report a version.
 * - 1: the orchestrator and ACLs (commands 17 to 19).
 * - 2: the cluster version, and the fields listed in `field-versions.ts`.
 * - 3: the extended workload model, Kubernetes resources, and newer Consul objects.
 * - 4: volume objects for all front ends, with holds and stale copies.
 * - 5: custom resources, webhooks, service account tokens, and notifications.
 * - 6: indexes that cover compacted KV tombstones and moved checks; lock delays in snapshots.
 * - 7: expiring keys, key history, and the state of rollouts, moves and restored volumes.
 * - 8: admission policies, the gates of pods, resource quotas, and endpoints that users write.
 * - 9: epochs, and the comparison of replicas.
 *
 * A command declares its version with `since`; a field declares it in `field-versions.ts`.
 */
export const LOG_VERSION = 9;
