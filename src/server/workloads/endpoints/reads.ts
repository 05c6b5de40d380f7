import type { ReadMethodName } from "../../../model/index.ts";
import {
  EMPTY_ASSIGNMENTS,
  getTrustedCaCertificates,
  STORE_TOKEN_VARIABLE,
  type WorkloadMethodName,
  withKeyAccessVariable,
} from "../../../model/workload/index.ts";
import type { ReadHandler } from "../../endpoints/read-handler.ts";
import { issueTaskToken } from "../access/task-signatures.ts";
import { areWorkloadsActive, readWorkloadsActive } from "../activation.ts";
import { readKubernetesEnabled, readNodePods } from "./kubelet.ts";
import { readNamespace } from "./namespace.ts";
import { readJoinTokenVersion } from "./node-tokens.ts";
import { readResourceChanges, readResources } from "./resources.ts";

/** The rows of `READ_HANDLERS` that serve only workloads. */
export const WORKLOAD_READ_HANDLERS: {
  readonly [M in ReadMethodName & WorkloadMethodName]: ReadHandler<M>;
} = {
  "Swarm.Assignments": (state, { nodeId, changesOnly, held, options }, watch) => {
    const sinceIndex = changesOnly === true ? options.minIndex : 0;
    const found = state.workloads.assignments(nodeId, watch, sinceIndex, held);
    // Return no assignments for a removed node. Requests with an unknown node ID pass the ACL
    // check, and the node's tasks and secrets remain in the store for a short time.
    if (found.value.node === undefined) return { ...found, value: EMPTY_ASSIGNMENTS };
    const key = state.workloads.cluster().value?.taskKey;
    if (key === undefined) return found;
    const value = withKeyAccessVariable(found.value, STORE_TOKEN_VARIABLE, ({ id }) =>
      issueTaskToken(key, id),
    );
    return { ...found, value };
  },
  "Swarm.Authorities": (state, _request, watch) => {
    const { index, value: cluster } = state.workloads.cluster(watch);
    return { index, value: cluster === undefined ? [] : getTrustedCaCertificates(cluster) };
  },
  "Kubernetes.Allowed": () => ({ index: 1, value: true }),
  "Kubernetes.List": (state, request, _watch, scan) => readResources(state, request, scan),
  "Kubernetes.Changes": readResourceChanges,
  "Kubelet.Enabled": (state, _request, watch) => readKubernetesEnabled(state, watch),
  "Kubelet.Pods": (state, { nodeId }) => readNodePods(state, nodeId),
  "Swarm.Active": (state, _request, watch) => readWorkloadsActive(state, watch),
  "Swarm.Restricted": (state, _request, watch) => {
    const { index, value: cluster } = state.workloads.cluster(watch);
    // If the cluster row does not exist yet, report administration as restricted, which is the
    // default for a new cluster.
    return { index, value: cluster === undefined || cluster.restricted === true };
  },
  "Swarm.JoinVersion": (state, { nodeId }, watch) => readJoinTokenVersion(state, nodeId, watch),
  "Swarm.Networks": (state, { nodeId }, watch) => state.workloads.nodeNetworks(nodeId, watch),
  "Workload.List": (state, { namespace }, watch, scan) =>
    readNamespace(state, namespace, watch, scan),
  "Swarm.Services": (state, { indexOnly }, watch, scan) =>
    state.workloads.list("services", watch, indexOnly, scan),
  "Swarm.Tasks": (state, { indexOnly }, watch, scan) =>
    state.workloads.list("tasks", watch, indexOnly, scan),
  "Swarm.Nodes": (state, { indexOnly }, watch, scan) => {
    const nodes = state.workloads.list("nodes", watch, indexOnly, scan);
    if (!indexOnly || areWorkloadsActive(state.workloads.view())) return nodes;
    // A store-only cluster lists its members, whose changes the leader writes to the catalog.
    const members = state.catalog.nodes({}, watch);
    const failures = state.health.state("critical", {}, watch);
    return { ...nodes, index: Math.max(nodes.index, members.index, failures.index) };
  },
  "Network.List": (state, _request, watch, scan) => {
    const { index, value } = state.workloads.list("networks", watch, false, scan);
    return { index, value: value.map(({ containers: _, ...network }) => network) };
  },
};
