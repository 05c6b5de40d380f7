import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  buildResourcePrefix,
  getResource,
  type MethodRequest,
  type MethodResponse,
} from "../../model/index.ts";
import { getResourceInfo } from "../../model/kubernetes/index.ts";
import type { ClusterRow } from "../../model/workload/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import type { IndexedResult, PageScan, StateStore, WatchSet } from "../state/index.ts";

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
  const token = Buffer.from(context.platform.random.bytes(TOKEN_BYTES)).toString("base64url");
  const put = { ...cluster, kubernetes: { token } };
  const changes = [{ table: "clusters", seen: cluster.modifyIndex, put }] as const;
  const at = context.platform.clock.wall();
  const outcome = await propose(context, "swarm.write", { changes, whole: true, at });
  const { conflicts } = unwrapWriteOutcome(outcome);
  const options = { datacenter: "", token: "" };
  return enableKubernetes(context, { rotate: rotate && conflicts.length > 0, options });
}

/** Waits for the cluster row, which the first leader writes shortly after its election. */
async function waitForCluster({ state, platform }: ServerContext): Promise<ClusterRow> {
  for (let waitedMs = 0; waitedMs < CLUSTER_WAIT_MS; waitedMs += CLUSTER_POLL_MS) {
    const cluster = state.workloads.cluster().value;
    if (cluster !== undefined) return cluster;
    await sleepUnlessAborted(platform.clock, CLUSTER_POLL_MS);
  }
  throw new KvorumError(
    "unavailable",
    "The cluster has no CA yet; check that all servers are upgraded",
  );
}
