import { KvorumError } from "../../../../lib/util/errors.ts";
import { type ClusterOverview, getProblemId } from "../../../../model/index.ts";
import { parseWriteOptions } from "../../reads.ts";
import { NO_BODY, queryParam, type Route } from "../../route.ts";
import { jsonResponse } from "../../route-response.ts";
import { withWorkloadAccess } from "../../workload-access.ts";

/** Kvorum extension that summarizes the cluster's health for the web UI. */
export const overviewRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/internal/ui/overview",
    description:
      "List everything unhealthy with its reason, rollouts in progress, the quorum and the nodes. Works without a leader",
    parameters: [
      queryParam("service", "text", "Only this service's problems and rollout, and no nodes"),
      queryParam("conditions", "presence", "Add the state of every service and node"),
      queryParam("dc", "text", "The datacenter. Defaults to the agent's"),
      queryParam("token", "text", "The ACL token. Only objects that it can read are returned"),
    ],
    body: NO_BODY,
    responses: {
      200: "Now, Quorum, Orchestrated, Partial, Problems, Rollouts, Nodes, Totals, Conditions",
    },
    async handle(call, context) {
      const request = {
        service: call.query.get("service"),
        conditions: call.query.has("conditions"),
        options: parseWriteOptions(call, context),
      };
      const overview = await withWorkloadAccess(call, context, async (workloads) =>
        completeOverview(
          await context.backend.call("Internal.Overview", { ...request, workloads }),
          workloads,
        ),
      ).catch(explainOlderServer);
      return jsonResponse(JSON.stringify(overview));
    },
  },
];

/** Adds the fields that an older server omits. */
function completeOverview(overview: ClusterOverview, hasWorkloadAccess: boolean): ClusterOverview {
  if (Object.hasOwn(overview, "Partial")) return overview;
  const { Now, Problems, Nodes, Totals } = overview;
  return {
    ...overview,
    // Every cluster has a node, so a caller who sees none lacks permission.
    Partial: !hasWorkloadAccess || Totals.Nodes === 0,
    Problems: Problems.map((each) => ({ ...each, ID: getProblemId(each), Since: each.At ?? Now })),
    Nodes: Nodes.map((node) => ({ ...node, Condition: node.Status })),
  };
}

/**
 * Converts the `not-found` error of an older server that lacks this RPC method into an error that
 * asks for an upgrade. Rethrows other errors.
 */
function explainOlderServer(error: unknown): never {
  if (!(error instanceof KvorumError) || error.code !== "not-found") throw error;
  throw new KvorumError("unavailable", "The overview is available once the servers are upgraded");
}
