import { isSameSecret, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import {
  buildResourcePrefix,
  getResource,
  type MethodRequest,
  type MethodResponse,
  NEUTRAL_WRITE,
  SAFE_TO_REPEAT,
} from "../../../model/index.ts";
import { getResourceInfo } from "../../../model/kubernetes/index.ts";
import type { ClusterRow } from "../../../model/workload/index.ts";
import { throwPermissionDenied } from "../../access/authorization.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../../context.ts";
import type { IndexedResult, PageScan, StateStore, WatchSet } from "../../state/index.ts";

const TOKEN_BYTES = 32;
const CLUSTER_WAIT_MS = 10_000;
const CLUSTER_POLL_MS = 50;

export function readResources(
  state: StateStore,
  { target: { kind, namespace, name }, after }: MethodRequest<"Kubernetes.List">,
  scan?: PageScan,
): IndexedResult<MethodResponse<"Kubernetes.List">["value"]> {
  const isExact = name !== "" && (namespace !== "" || !getResourceInfo(kind).namespaced);
  const rows = isExact
    ? [getResource(state.resources.rows, kind, namespace, name) ?? []].flat()
    : state.resources.list(buildResourcePrefix(kind, namespace || undefined), name, scan, after);
  const index = Math.max(1, state.lastIndex);
  return { index, value: { rows, index } };
}

export function readResourceChanges(
  state: StateStore,
  { target, options: { minIndex } }: MethodRequest<"Kubernetes.Changes">,
  watch?: WatchSet,
): IndexedResult<MethodResponse<"Kubernetes.Changes">["value"]> {
  const { index, value } = state.resources.changes(target.kind, minIndex, watch);
  const prefix = buildResourcePrefix(target.kind, target.namespace || undefined);
  const changes = value?.filter(({ before, after }) => {
    const row = after ?? before;
    const hasName = target.name === "" || row?.object.metadata.name === target.name;
    return hasName && row?.id.startsWith(prefix) === true;
  });
  return {
    // If the changes since the watcher's index have been evicted, report a higher index so that the
    // blocking query returns immediately.
    index: changes === undefined ? minIndex + 1 : index,
    value: { changes, index: Math.max(minIndex, state.lastIndex) },
  };
}

export async function enableKubernetes(
  context: ServerContext,
  { rotate }: MethodRequest<"Kubernetes.Enable">,
): Promise<MethodResponse<"Kubernetes.Enable">> {
  const cluster = await waitForCluster(context);
  const { enabled, defaultPolicy } = context.access.settings;
  if (cluster.kubernetes !== undefined && !rotate)
    return { token: enabled && defaultPolicy === "deny" ? "" : cluster.kubernetes.token };
  const kubernetes = { ...cluster.kubernetes, token: generateSecret(context) };
  const isWritten = await writeKubernetesSettings(context, cluster, kubernetes);
  const options = { datacenter: "", token: "" };
  return enableKubernetes(context, { rotate: rotate && !isWritten, options });
}

/** Records the address of a server's Kubernetes API, and forgets the servers that have left. */
export async function announceKubernetesServer(
  context: ServerContext,
  request: MethodRequest<"Kubernetes.Announce">,
): Promise<undefined> {
  const { secret, agentId, host, port } = request;
  const cluster = context.state.workloads.cluster().value;
  if (!cluster?.kubernetes || !isSameSecret(secret, cluster.kubernetes.token))
    throwPermissionDenied();
  const ids = new Set<string>(context.raft.status().configuration.servers.map(({ id }) => id));
  const others = (cluster.kubernetes.servers ?? []).filter(
    (server) => server.agentId !== agentId && ids.has(server.agentId),
  );
  const servers = port === 0 ? others : [...others, { agentId, host, port }];
  if (!(await writeKubernetesSettings(context, cluster, { ...cluster.kubernetes, servers })))
    await announceKubernetesServer(context, request);
}

/** Stores the settings, with a key for tokens. Returns false on a conflict. */
async function writeKubernetesSettings(
  context: ServerContext,
  cluster: ClusterRow,
  settings: NonNullable<ClusterRow["kubernetes"]>,
): Promise<boolean> {
  const kubernetes = { accountKey: generateSecret(context), ...settings };
  const put = { ...cluster, kubernetes };
  const changes = [{ table: "clusters", seen: cluster.modifyIndex, put }] as const;
  const at = context.platform.clock.wall();
  const outcome = await propose(
    context,
    "swarm.write",
    { changes, whole: true, at },
    SAFE_TO_REPEAT,
    NEUTRAL_WRITE,
  );
  return unwrapWriteOutcome(outcome).conflicts.length === 0;
}

function generateSecret({ platform }: ServerContext): string {
  return Buffer.from(platform.random.bytes(TOKEN_BYTES)).toString("base64url");
}

/** Waits for the cluster row, which the first leader writes shortly after its election. */
async function waitForCluster({ state, platform }: ServerContext): Promise<ClusterRow> {
  for (let waitedMs = 0; waitedMs < CLUSTER_WAIT_MS; waitedMs += CLUSTER_POLL_MS) {
    const cluster = state.workloads.cluster().value;
    if (cluster !== undefined) return cluster;
    await sleepUnlessAborted(platform.clock, CLUSTER_POLL_MS);
  }
  throw new KvorumError("unavailable", "The cluster has no CA yet; try again");
}
