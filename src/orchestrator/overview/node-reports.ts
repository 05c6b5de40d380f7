import { type ClusterProblem, explain, toProblemText } from "../../model/index.ts";
import {
  type NodeReport,
  REMOVAL_FAILURE_TTL_MS,
  type RemovalFailures,
} from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { RoutingTablePublisher } from "../routing/routing-publisher.ts";
import { getNodeName } from "./node.ts";

/** Derives problems from the reports of nodes that the leader keeps only in memory. */
export class ReportedNodeProblems {
  readonly #context: OrchestratorContext;
  readonly #removals = new Map<string, RemovalFailures & { readonly at: number }>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  record({ nodeId, removalFailures }: NodeReport): void {
    const { clock } = this.#context.platform;
    if (removalFailures) this.#removals.set(nodeId, { ...removalFailures, at: clock.now() });
  }

  /** Yields the closed ports and the failing deletions of each ready node. */
  *list(ports: Pick<RoutingTablePublisher, "listClosedPorts">): Iterable<ClusterProblem> {
    const cutoff = this.#context.platform.clock.now() - REMOVAL_FAILURE_TTL_MS;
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
      const failures = this.#removals.get(id);
      if (failures === undefined) continue;
      const reason = explain("removal-failing", { name: failures.name, text: failures.text });
      yield { Code: "deletion-stuck", ...subject, ...toProblemText(reason), Count: failures.count };
    }
  }
}
