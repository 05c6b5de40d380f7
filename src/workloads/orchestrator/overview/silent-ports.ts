import { groupBy } from "../../../lib/util/collections/maps.ts";
import { type ClusterProblem, explain, toProblemText } from "../../../model/index.ts";
import { getNodeName, type TrafficSignals } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { formatNodeNames } from "./node.ts";

/**
 * Returns a warning for each node whose web port has stopped answering its neighbors, unless
 * visitors still reach the node, or it has just restarted.
 */
export function listSilentPortProblems(
  view: WorkloadStateView,
  reports: ReadonlyMap<string, TrafficSignals>,
): readonly ClusterProblem[] {
  const sightings = [...reports].flatMap(([by, { silentPorts = [] }]) =>
    silentPorts.map((port) => ({ ...port, by })),
  );
  return [...groupBy(sightings, ({ nodeId }) => nodeId)].flatMap(([id, own]): ClusterProblem[] => {
    const { overlay, requests = [] } = reports.get(id) ?? {};
    if (overlay?.isSending !== true || requests.some(({ isActive }) => isActive)) return [];
    const node = getNodeName(view.nodes.get(id));
    const names = formatNodeNames(
      view,
      own.map(({ by }) => by),
    );
    const text = toProblemText(explain("port-silent", { port: `${own[0]?.port}`, names }));
    const Remedies = [explain("fix-inspect-node", { node, command: "sudo iptables -L -nv" })];
    return [
      {
        Code: "proxy-failing",
        Severity: "warning",
        Service: "",
        Node: node,
        Count: 1,
        ...text,
        Remedies,
      },
    ];
  });
}
