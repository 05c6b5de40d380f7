import { type ClusterProblem, explain, toProblemText } from "../../../model/index.ts";
import {
  getNodeName,
  getVolumeDisplayName,
  getVolumeLocalName,
  type NodeReport,
  type NodeRow,
  REMOVAL_FAILURE_TTL_MS,
  type RemovalFailures,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import type { RoutingTablePublisher } from "../routing/routing-publisher.ts";

/** A node repeats its report of full volumes every 10 s. */
const FULL_VOLUME_TTL_MS = 25_000;

/** Derives problems from the reports of nodes that the leader keeps only in memory. */
export class ReportedNodeProblems {
  readonly #context: OrchestratorContext;
  readonly #removals = new Map<string, RemovalFailures & { readonly at: number }>();
  readonly #fullVolumes = new Map<
    string,
    { readonly names: readonly string[]; readonly at: number }
  >();

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  record({ nodeId, removalFailures, fullVolumes }: NodeReport): void {
    const { clock } = this.#context.platform;
    if (fullVolumes) this.#fullVolumes.set(nodeId, { names: fullVolumes, at: clock.now() });
    if (removalFailures) this.#removals.set(nodeId, { ...removalFailures, at: clock.now() });
  }

  /** Yields the closed ports, full volumes and failing deletions of each ready node. */
  *list(ports: Pick<RoutingTablePublisher, "listClosedPorts">): Iterable<ClusterProblem> {
    const now = this.#context.platform.clock.now();
    for (const [id, { at }] of this.#fullVolumes)
      if (now - at > FULL_VOLUME_TTL_MS) this.#fullVolumes.delete(id);
    const cutoff = now - REMOVAL_FAILURE_TTL_MS;
    for (const [id, { at }] of this.#removals) if (at < cutoff) this.#removals.delete(id);
    const closedPorts = ports.listClosedPorts();
    for (const [id, row] of this.#context.view().nodes.entries()) {
      if (row.status.state !== "ready") continue;
      const subject = { Severity: "warning", Service: "", Node: getNodeName(row) } as const;
      const closed = Object.entries(closedPorts.get(id) ?? {});
      if (closed[0] !== undefined) {
        const [port, text] = closed[0];
        const reason = explain("port-closed", { port, node: subject.Node, text });
        yield { Code: "port-closed", ...subject, ...toProblemText(reason), Count: closed.length };
      }
      yield* this.#listFullVolumes(row);
      const failures = this.#removals.get(id);
      if (failures === undefined) continue;
      const reason = explain("removal-failing", { name: failures.name, text: failures.text });
      yield { Code: "deletion-stuck", ...subject, ...toProblemText(reason), Count: failures.count };
    }
  }

  *#listFullVolumes(row: NodeRow): Iterable<ClusterProblem> {
    const names = this.#fullVolumes.get(row.id)?.names;
    // Most volumes share the engine's disk, whose shortage is a problem of the node.
    if (names === undefined || row.description?.DiskPressure !== undefined) return;
    const node = getNodeName(row);
    for (const volume of this.#context.view().volumesOfNode(row.id))
      if (volume.binding?.nodeId === row.id && names.includes(getVolumeLocalName(volume)))
        yield {
          Code: "disk-low",
          Severity: "warning",
          Service: "",
          Node: node,
          Volume: getVolumeDisplayName(volume),
          Count: 1,
          ...toProblemText(explain("volume-nearly-full", { node })),
          Remedies: [explain("fix-inspect-node", { node, command: "sudo df -h" })],
        };
  }
}
