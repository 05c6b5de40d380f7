import { groupBy } from "../../../lib/util/collections/maps.ts";
import { type ClusterProblem, explain, toProblemText } from "../../../model/index.ts";
import {
  getNodeName,
  type OverlayLoss,
  type TrafficSignals,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { formatNodeNames } from "./node.ts";

interface BrokenPath extends OverlayLoss {
  readonly receiverId: string;
}

/**
 * Returns a problem for each node that loses overlay packets. A broken path counts against the end
 * with more broken paths, so that one node's firewall is one problem. Both maps are by node ID.
 */
export function listOverlayProblems(
  view: WorkloadStateView,
  receivers: ReadonlyMap<string, TrafficSignals>,
  senders: ReadonlyMap<string, TrafficSignals>,
): ClusterProblem[] {
  const paths = [...receivers].flatMap(([receiverId, { overlay }]) =>
    (overlay?.losses ?? [])
      .filter(({ nodeId }) => senders.get(nodeId)?.overlay?.isSending === true)
      .map((loss): BrokenPath => ({ ...loss, receiverId })),
  );
  const ends = groupBy(
    paths.flatMap(({ nodeId, receiverId }) => [nodeId, receiverId]),
    (id) => id,
  );
  const countPaths = (id: string): number => ends.get(id)?.length ?? 0;
  const bySuspect = groupBy(paths, ({ nodeId, receiverId }) =>
    countPaths(nodeId) > countPaths(receiverId) ? nodeId : receiverId,
  );
  return [...bySuspect].flatMap(([id, own]) => buildProblem(view, id, own) ?? []);
}

function buildProblem(
  view: WorkloadStateView,
  id: string,
  paths: readonly BrokenPath[],
): ClusterProblem | undefined {
  const [first] = paths;
  if (first === undefined) return undefined;
  const node = getNodeName(view.nodes.get(id));
  const peers = paths.map(({ nodeId, receiverId }) => (nodeId === id ? receiverId : nodeId));
  const name = view.networks.get(first.networkId)?.spec.Name ?? first.networkId;
  const params = { node, name, names: formatNodeNames(view, peers) };
  const isSizeDependent = paths.every((path) => path.isSizeDependent);
  const reason = isSizeDependent
    ? explain("overlay-drops-large", params)
    : explain("overlay-drops", { ...params, port: `${first.port}` });
  const command = isSizeDependent ? "ip link show" : "sudo iptables -L -nv";
  return {
    Code: "overlay-failing",
    Severity: paths.some(({ verdict }) => verdict === "failing") ? "critical" : "warning",
    Service: "",
    Node: node,
    Count: 1,
    ...toProblemText(reason),
    Remedies: [explain("fix-inspect-node", { node, command })],
  };
}
