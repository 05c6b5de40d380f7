/**
 * How the leader handles a field while the cluster has a server older than the field.
 *
 * - `keep`: writes it. Only for advisory fields of orchestrator and ACL rows, which older servers
 *   store without interpreting them. An older leader ignores the field and may drop it.
 * - `omit`: writes the command without it. A controller must not retry until it appears.
 * - `reject`: fails the write with code `unavailable`. For fields that must never be ignored.
 */
export type MixedClusterPolicy = "keep" | "omit" | "reject";

export type FieldVersion = readonly [since: number, policy: MixedClusterPolicy];

/**
 * Every stored field that is newer than its command or table, by path. A path is the name of a
 * table or command, a slash, and property names separated by dots. Arrays add no segment, and `*`
 * stands for the keys of a dictionary. A suffix `=value` declares a new value of an enumeration.
 * An entry covers everything nested in its field.
 *
 * `test/architecture/stored-fields.test.ts` fails for a stored field that has no version.
 */
export const FIELD_VERSIONS: Readonly<Record<string, FieldVersion>> = {
  // Catalog
  "catalog.sync/heeds.registered": [1, "omit"],
  "catalog.removals/restored": [1, "keep"],

  // Restore
  "restore/keep": [2, "reject"],

  // Cluster
  "clusters/retainedBindings": [2, "keep"],
  "clusters/restricted": [2, "reject"],

  // Nodes
  "nodes/status.code": [2, "keep"],
  "nodes/description.MissingCapabilities": [2, "keep"],
  "nodes/description.EngineOutage": [2, "keep"],

  // Services
  "services/job.completions": [2, "keep"],
  "services/updateStatus.awaitsPromotion": [2, "keep"],
  "services/versions.unhealthy": [2, "keep"],
  "services/volumeBindings": [2, "keep"],

  // Tasks

  // Networks, secrets and configs

  // ACLs
};
