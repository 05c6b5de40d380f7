import { createHash } from "node:crypto";
import { KvorumError, UNCHECKED_TOKEN_DETAIL } from "../../../../lib/util/errors.ts";
import {
  ANONYMOUS_SECRET,
  type ClusterOverview,
  describeProblem,
} from "../../../../model/index.ts";
import { parseWriteOptions } from "../../reads.ts";
import type { HttpApiRequest } from "../../request.ts";
import { jsonResponse } from "../../responses/route-response.ts";
import { queryParam, type Route, type RouteContext } from "../../route.ts";
import { withWorkloadAccess } from "../../workload-access.ts";

/** Kvorum extensions that summarize the cluster's health for the web UI and for watches. */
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
    responses: {
      200: "Now, Quorum, Survey, Servers, RepeatedWarnings, Orchestrated, Partial, Problems, Rollouts, Nodes, Totals, Conditions",
    },
    async handle(call, context) {
      return jsonResponse(
        JSON.stringify(await readOverview(call, context, call.query.has("conditions"))),
      );
    },
  },
  {
    method: "GET",
    path: "/v1/health/problems",
    description:
      "List the problems, each with its text. `X-Consul-ContentHash` changes when one starts, ends or changes its severity",
    parameters: [
      queryParam("service", "text", "Only this service's problems"),
      queryParam("dc", "text", "The datacenter. Defaults to the agent's"),
      queryParam("token", "text", "The ACL token. Only objects that it can read are returned"),
    ],
    responses: { 200: "Problems, their Total, and Partial if the token may not see all" },
    async handle(call, context) {
      const overview = await readOverview(call, context);
      const Problems = overview.Problems.map((problem) => {
        const { headline: Headline, details: Details, path: Path } = describeProblem(problem);
        return { ...problem, Headline, Details, Path };
      });
      const summary = { Total: overview.Totals.Problems, Partial: overview.Partial };
      const states = Problems.map(
        ({ ID, Severity, Recovered }) => `${ID} ${Recovered ? "recovered" : Severity}`,
      ).sort();
      const hash = createHash("sha256")
        .update(JSON.stringify([states, summary]))
        .digest("hex");
      const headers = ["X-Consul-ContentHash", hash.slice(0, 16)];
      return jsonResponse(JSON.stringify({ Problems, ...summary }), headers);
    },
  },
];

function readOverview(
  call: HttpApiRequest,
  context: RouteContext,
  conditions = false,
): Promise<ClusterOverview> {
  const request = {
    service: call.query.get("service"),
    conditions,
    options: parseWriteOptions(call, context),
  };
  // The public view reports the missing leader, which is why the token cannot be checked.
  const readPublicView = async (error: unknown): Promise<ClusterOverview> => {
    if (!(error instanceof KvorumError) || error.detail !== UNCHECKED_TOKEN_DETAIL) throw error;
    const options = { ...request.options, token: ANONYMOUS_SECRET };
    const anonymous = { ...request, workloads: false, options };
    const overview = await context.backend.call("Internal.Overview", anonymous, call.onGone);
    if (overview.Quorum.Leader !== "" && overview.Survey === undefined) throw error;
    return { ...overview, Partial: true };
  };
  return withWorkloadAccess(call, context, async (workloads) =>
    context.backend.call("Internal.Overview", { ...request, workloads }, call.onGone),
  )
    .catch(readPublicView)
    .then(markUncheckedNodes);
}

function markUncheckedNodes(overview: ClusterOverview): ClusterOverview {
  const Nodes = overview.Nodes.map((node) =>
    node.Condition === "unchecked" ? { ...node, Status: node.Condition } : node,
  );
  return { ...overview, Nodes };
}
