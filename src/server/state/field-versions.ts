/**
 * Specifies how the leader handles a field while some server in the cluster is too old to know it.
 *
 * With `keep`, the leader writes the field. Use this only for advisory fields of orchestrator and
 * ACL rows, which older servers store without interpreting. An older leader ignores the field and
 * may drop it.
 *
 * With `omit`, the leader writes the command without the field. Controllers must tolerate the
 * missing field and must not retry the write in a loop.
 *
 * With `reject`, the write fails with code `unavailable`. Use this for fields that must never be
 * ignored.
 */
type VersionSkewPolicy = "keep" | "omit" | "reject";

export type FieldVersion = readonly [since: number, policy: VersionSkewPolicy];

/**
 * Builds a version entry for every combination of a parent path and a field. The entries use the
 * `reject` policy, so a write that sets one of these fields fails while the cluster has older
 * servers.
 */
function declareRequired(
  since: number,
  parents: readonly string[],
  fields: readonly string[],
): Record<string, FieldVersion> {
  const paths = parents.flatMap((parent) => fields.map((field) => `${parent}${field}`));
  return Object.fromEntries(paths.map((path) => [path, [since, "reject"]]));
}

/** Like `declareRequired`, but with the `keep` policy. */
function declareKept(
  since: number,
  parents: readonly string[],
  fields: readonly string[],
): Record<string, FieldVersion> {
  const paths = Object.keys(declareRequired(since, parents, fields));
  return Object.fromEntries(paths.map((path) => [path, [since, "keep"]]));
}

const POD_SPECS = ["", "template.spec.", "jobTemplate.spec.template.spec."].map(
  (path) => `resources/object.spec.${path}`,
);
const CAPABILITIES = [
  "containers",
  "processes",
  "process-limits",
  "process-user",
  "overlay",
  "encrypted-overlay",
  "network-policy",
  "task-options",
].map((name) => `nodes/description.MissingCapabilities.${name}.`);
const SERVICE_SPECS = ["services/spec.", "services/previousSpec.", "services/versions.spec."];
const TASK_SPECS = [...SERVICE_SPECS.map((path) => `${path}TaskTemplate.`), "tasks/spec."];
const CONTAINER_SPECS = TASK_SPECS.map((path) => `${path}ContainerSpec.`);
const UPDATE_CONFIGS = SERVICE_SPECS.flatMap((path) => [
  `${path}UpdateConfig.`,
  `${path}RollbackConfig.`,
]);
const PORT_CONFIGS = [
  ...SERVICE_SPECS.map((path) => `${path}EndpointSpec.Ports.`),
  "services/endpoint.spec.Ports.",
  "services/endpoint.ports.",
  "tasks/ports.",
  "tasks/status.ports.",
];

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
  ...declareRequired(
    3,
    [
      "catalog.services/",
      "catalog.register/service.",
      "catalog.sync/registration.service.",
      "txn/ops.service.",
      "txn.remove/ops.service.",
    ],
    ["ports"],
  ),

  // Keys
  ...declareRequired(
    7,
    ["catalog.kv/", "kv.write/", "txn/ops.op.", "txn.remove/ops.op."],
    ["expiresAfterMs"],
  ),
  ...declareRequired(7, ["catalog.keyTimers/"], ["key", "index", "deadlineMs"]),
  "kv.expire/clockId": [9, "omit"],

  // Sessions. Without these fields, a lock passes on later, which is safe.
  "session.create/session.isLease": [7, "omit"],
  "catalog.sessions/isLease": [7, "omit"],
  "session.destroy/skipsLockDelay": [7, "omit"],

  // Transactions
  ...declareRequired(3, ["txn/", "txn.remove/"], ["ops.op.verb=get-or-empty"]),

  // History
  "history.trim/shortenedBy": [9, "omit"],
  "catalog.retention/shortenedBy": [9, "omit"],
  ...declareRequired(
    7,
    ["catalog.retention/"],
    ["prefix", "startIndex", "startTimeMs", "maxAgeMs", "maxBytes"],
  ),
  ...declareRequired(
    7,
    ["catalog.history/"],
    ["id", "index", "timeMs", "writer", "action", "key", "before"],
  ),

  // Restore
  "restore/keep": [2, "reject"],

  // Cluster
  "clusters/retainedBindings": [2, "keep"],
  "clusters/restricted": [2, "reject"],

  // Nodes
  "nodes/status.code": [2, "keep"],
  "nodes/status.wasStopped": [7, "keep"],
  "nodes/description.MissingCapabilities": [2, "keep"],
  "nodes/description.EngineOutage": [2, "keep"],
  "nodes/description.MissingCapabilities.task-options": [3, "keep"],
  "nodes/description.DiskPressure": [4, "keep"],
  "nodes/description.MissingCapabilities.network-policy": [4, "keep"],
  "nodes/description.FeatureLevel": [3, "keep"],
  "nodes/description.ReportsVolumes": [4, "keep"],
  "nodes/description.HasBackupRepository": [4, "keep"],
  "nodes/description.KubeletPort": [5, "keep"],
  "nodes/inventory": [4, "keep"],

  // Services
  "services/job.completions": [2, "keep"],
  "services/updateStatus.awaitsPromotion": [2, "keep"],
  "services/versions.unhealthy": [2, "keep"],
  ...declareKept(9, ["services/"], ["health", "versions.monitoredUntil"]),
  "services/volumeBindings": [2, "keep"],

  ...declareRequired(3, SERVICE_SPECS, [
    "Namespace",
    "Owner",
    "DependsOn",
    "Identity",
    "Suspended",
    "Mode.ReplicatedJob.MaxFailures",
  ]),
  ...declareKept(5, SERVICE_SPECS, [
    "Mode.ReplicatedJob.BackOff",
    "Mode.ReplicatedJob.UntilSuccess",
  ]),
  ...declareRequired(3, UPDATE_CONFIGS, ["Budget", "Recreate", "MinReady", "Partition", "Manual"]),
  ...declareKept(7, UPDATE_CONFIGS, ["Paused"]),
  ...declareRequired(7, SERVICE_SPECS, ["ReleasedBy"]),
  "services/successors": [9, "reject"],
  "services/job.failedAt": [3, "keep"],
  // An older leader prunes the completed tasks of these runs, which would then be repeated.
  "services/job.earlierRuns": [9, "omit"],
  "services/lastAutoscale": [3, "keep"],
  ...declareRequired(4, ["services/"], ["imageVolumes", "adoptedVolumes", "searchedPaths"]),
  ...declareRequired(3, PORT_CONFIGS, ["HostIp"]),

  // Tasks
  "tasks/volumes": [3, "reject"],
  "tasks/keepsAnonymousVolumes": [4, "reject"],
  "tasks/adoptedVolumes": [4, "reject"],
  ...declareKept(4, ["tasks/"], ["stopGraceMs", "isResumable", "resumes"]),
  "tasks/networkTaskId": [4, "reject"],
  ...declareRequired(4, TASK_SPECS, ["NetworkOwner", "IsGateway"]),
  ...declareRequired(9, TASK_SPECS, ["KeyAccess"]),
  "clusters/taskKey": [9, "reject"],
  "tasks/volumes.options": [4, "keep"],
  ...declareRequired(4, TASK_SPECS, ["Volumes.Nfs"]),
  ...declareKept(4, TASK_SPECS, ["VolumeGroupChange"]),
  "tasks/holdsSlot": [9, "keep"],
  "tasks/labels": [3, "reject"],
  "tasks/annotations": [5, "keep"],
  ...declareKept(7, ["tasks/"], ["deadlineAt", "deletionCost", "needsAdmission"]),
  "tasks/restarts.exits": [7, "keep"],
  "tasks/edits": [5, "omit"],
  ...declareKept(5, ["tasks/status.containers."], ["imageId", "lastExit.output"]),
  ...declareKept(5, TASK_SPECS, [
    "ActiveDeadline",
    "Instance.HostnamePrefix",
    "Placement.Affinities.Spread",
    "Volumes.Files.AsUid",
    "Volumes.Files.Metadata",
  ]),
  ...declareKept(
    5,
    TASK_SPECS.flatMap((path) =>
      ["ContainerSpec.", "InitContainers.", "Sidecars."].map((list) => path + list),
    ),
    [
      "ExitOutput",
      "EnvSources.AsUid",
      ...[
        "Probes.Startup",
        "Probes.Readiness",
        "Probes.Liveness",
        "Hooks.PostStart",
        "Hooks.PreStop",
      ].map((action) => `${action}.Http.FollowRedirects`),
    ],
  ),
  "tasks/status.ready": [3, "keep"],
  "tasks/status.readyChangedAt": [3, "keep"],
  "tasks/status.containers": [3, "keep"],
  "tasks/status.address": [3, "keep"],
  "tasks/status.outOfMemory": [3, "keep"],
  "tasks/status.cause": [3, "keep"],
  ...declareRequired(3, TASK_SPECS, [
    "Namespace",
    "Labels",
    "InitContainers",
    "Sidecars",
    "Volumes",
    "ContainerRestart",
    "Instance",
    "Domain",
    "VolumeGroup",
    "PidMode",
    "IpcMode",
    "NetworkMode",
    "Resources.SwapBytes",
    "Resources.MemorySwappiness",
    "Placement.NodeSelectors",
    "Placement.Affinities",
    "Placement.AllowPaused",
  ]),
  ...declareRequired(3, CONTAINER_SPECS, [
    "Name",
    "Limits",
    "PullPolicy",
    "Platform",
    "PullSecrets",
    "Expansion",
    "EnvSources",
    "Ports",
    "Probes",
    "Hooks",
    "StdinOnce",
    "RunAsNonRoot",
    "Privileged",
    "Devices",
    "ShmSize",
    "CpuShares",
    "CpuSet",
    "OomScoreAdj",
    "Privileges.Seccomp",
    "Privileges.AppArmor",
    "Privileges.NoNewPrivileges",
    "Healthcheck.StartInterval",
    "Mounts.BindOptions.CreateMountpoint",
    "Mounts.VolumeOptions.Subpath",
  ]),

  // Reason codes
  "tasks/status.errorCode": [6, "keep"],
  ...declareKept(6, ["nodes/status.", "services/updateStatus.", "tasks/reason."], ["messageCode"]),
  ...declareKept(6, ["tasks/status."], ["messageCode", "containers.messageCode"]),
  "tasks/status.containers.lastExit.messageCode": [6, "keep"],
  "certificates/problemCode": [6, "keep"],
  ...declareKept(6, CAPABILITIES, ["reasonCode"]),
  "services/lastAutoscale.reasonCode": [6, "keep"],
  "routes/spec.Rules.Options.ClosedCode": [6, "keep"],
  ...declareKept(6, ["volumes/backup.outcome."], ["errorCode", "warningCodes"]),
  "volumes/transfer.errorCode": [6, "keep"],
  "volumes/transfer.warningCodes": [7, "keep"],
  "volumes/transfer.origin": [7, "reject"], // Only such a move reaches the phase `starting`.

  // Networks, secrets and configs
  ...declareRequired(3, ["networks/containers."], ["isNode"]),
  ...declareRequired(
    3,
    ["networks/spec.", "secrets/spec.", "configs/spec."],
    ["Namespace", "Owner"],
  ),
  ...declareRequired(3, ["secrets/spec.", "configs/spec."], ["Entries"]),

  // Volumes, endpoints and routes
  ...declareRequired(3, ["swarm.write/changes.table="], ["volumes", "endpoints", "routes"]),
  ...declareRequired(
    3,
    ["volumes/", "endpoints/", "routes/"],
    ["id", "createIndex", "modifyIndex", "createdAt", "updatedAt", "spec"],
  ),
  ...declareRequired(3, ["volumes/"], ["binding", "removing"]),
  "endpoints/spec.Ports.Restricted": [4, "keep"],
  "routes/spec.Rules.Options": [4, "keep"],
  "volumes/spec.Exclusive": [4, "keep"],
  "volumes/spec.Dedicated": [4, "keep"],
  ...declareRequired(
    4,
    ["volumes/"],
    ["spec.HostPath", "service", "data", "generation", "hold", "staleCopies", "transfer"],
  ),
  "volumes/slots": [9, "reject"],
  "volumes/previousClaim": [9, "reject"],
  "services/yieldsTo": [9, "keep"],
  "volumes/backup": [4, "reject"],
  "volumes/backup.recovery": [7, "reject"],
  ...declareKept(9, ["volumes/backup."], ["capturedAt", "job.begunAt"]),
  "volumes/backup.job.bytes": [7, "keep"],

  // Kubernetes objects
  "clusters/kubernetes": [3, "reject"],
  ...declareRequired(5, ["clusters/kubernetes."], ["accountKey", "servers"]),
  ...declareRequired(5, TASK_SPECS, ["Volumes.Tokens"]),
  "endpoints/spec.ApiServers": [5, "reject"],
  ...declareKept(
    5,
    POD_SPECS.map((path) => `${path}volumes.projected.sources.serviceAccountToken.`),
    ["audience", "expirationSeconds"],
  ),
  ...declareKept(
    4,
    ["resources/object.spec."],
    ["mountOptions", "nfs", "volumeClaimTemplates.spec.selector"],
  ),
  ...declareKept(4, POD_SPECS, ["securityContext.fsGroupChangePolicy", "volumes.nfs"]),
  ...declareKept(5, POD_SPECS, [
    ...["containers.", "initContainers."].flatMap((list) => [
      `${list}terminationMessagePath`,
      `${list}terminationMessagePolicy`,
    ]),
    "topologySpreadConstraints.minDomains",
    "topologySpreadConstraints.matchLabelKeys",
  ]),
  ...declareKept(7, POD_SPECS, ["tolerations"]),
  ...declareKept(5, TASK_SPECS, ["AdmittedTemplate"]),
  ...declareKept(8, TASK_SPECS, ["Gates"]),
  "tasks/status.launchedAt": [9, "keep"],
  "tasks/gates": [8, "keep"],
  ...declareKept(8, POD_SPECS, ["priorityClassName", "readinessGates", "schedulingGates"]),
  ...declareKept(8, ["endpoints/spec."], ["Backends", "HeldPorts"]),
  ...declareKept(8, ["resources/object.spec."], ["hard", "limits", "scopes", "scopeSelector"]),
  ...declareKept(8, ["resources/object.status."], ["hard", "used"]),
  "resources/object.spec.podSelector": [4, "keep"],
  "resources/object.spec.policyTypes": [4, "keep"],
  "resources/object.spec.ingress": [4, "keep"],
  "resources/object.spec.egress": [4, "keep"],
  "resources/object.status.daemonEndpoints": [5, "keep"],
  "swarm.write/changes.table=resources": [3, "reject"],
  ...declareRequired(
    3,
    ["resources/"],
    ["id", "createIndex", "modifyIndex", "createdAt", "updatedAt", "object"],
  ),

  // Epochs
  "version.raise/epoch": [9, "omit"],

  // Notifications
  "receivers/spec.includesLogs": [9, "keep"],

  // ACME
  "clusters/acmeAccountKey": [4, "reject"],
  "swarm.write/changes.table=certificates": [4, "reject"],

  // ACLs
  "aclTokens/imported": [3, "keep"],
  "aclPolicies/imported": [3, "keep"],
  "aclRoles/imported": [3, "keep"],
  "aclTokens/templatedPolicies": [3, "reject"],
  "aclRoles/templatedPolicies": [3, "reject"],
  "aclBindingRules/bindVariable": [3, "reject"],
};
