import { createHash } from "node:crypto";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import {
  ignoreOperationalError,
  KvorumError,
  UNCHECKED_TOKEN_DETAIL,
} from "../../../../lib/util/errors.ts";
import {
  ANONYMOUS_SECRET,
  type ClusterOverview,
  describeProblem,
  MAX_WARNINGS_PER_AGENT,
  type RepeatedWarning,
} from "../../../../model/index.ts";
import { listServiceRows } from "../../lists/services.ts";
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
      queryParam("count", "presence", "Add Totals.AllServices, which reads the whole catalog"),
      queryParam("dc", "text", "The datacenter. Defaults to the agent's"),
      queryParam("token", "text", "The ACL token. Only objects that it can read are returned"),
    ],
    responses: {
      200: "Now, Quorum, Survey, Servers, NodeNotes, RepeatedWarnings, Orchestrated, Partial, Problems, Rollouts, Nodes, Totals, Conditions",
    },
    async handle(call, context) {
      const hasConditions = call.query.has("conditions");
      const read = await readOverview(call, context, hasConditions);
      const overview = call.query.has("count") ? await addServiceCount(read, call, context) : read;
      const isOwnCluster = ["", context.config.datacenter].includes(call.query.get("dc"));
      const showsEvidence = isOwnCluster && !hasConditions && call.query.get("service") === "";
      return jsonResponse(
        JSON.stringify(showsEvidence ? await addOwnWarnings(overview, call, context) : overview),
      );
    },
  },
  {
    method: "GET",
    path: "/v1/internal/ui/warnings",
    description: "List the warnings that this agent keeps logging. Works without a server",
    parameters: [queryParam("token", "text", "The ACL token, which needs `agent:read`")],
    responses: { 200: "The warnings, or an empty list if the caller may not read the log" },
    async handle(call, context) {
      return jsonResponse(JSON.stringify(await readOwnWarnings(call, context)));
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

/** Adds the number of rows in the UI's list of services, unless reading it would wait for a leader. */
async function addServiceCount(
  overview: ClusterOverview,
  call: HttpApiRequest,
  context: RouteContext,
): Promise<ClusterOverview> {
  if (overview.Quorum.Leader === "" || overview.Survey !== undefined) return overview;
  let AllServices = 0;
  const meta = await listServiceRows(call, context, () => AllServices++).catch(
    ignoreOperationalError,
  );
  return meta ? { ...overview, Totals: { ...overview.Totals, AllServices } } : overview;
}

/** Adds this agent's warnings, which the servers lack if they refuse its reports. */
async function addOwnWarnings(
  overview: ClusterOverview,
  call: HttpApiRequest,
  context: RouteContext,
): Promise<ClusterOverview> {
  const { RepeatedWarnings: known = [] } = overview;
  const names = known.flatMap(({ Nodes }) => Nodes.map(({ Name }) => Name));
  if (names.includes(context.config.nodeName)) return overview;
  const own = await readOwnWarnings(call, context);
  return own.length === 0 ? overview : { ...overview, RepeatedWarnings: [...own, ...known] };
}

async function readOwnWarnings(
  call: HttpApiRequest,
  context: RouteContext,
): Promise<readonly RepeatedWarning[]> {
  const { platform, access, config } = context;
  const warnings = platform.log.listRepeatedWarnings?.().slice(0, MAX_WARNINGS_PER_AGENT) ?? [];
  if (warnings.length === 0) return [];
  const canReadLog = await withWorkloadAccess(
    call,
    context,
    async (isAdmin) =>
      isAdmin && (await access.authorizer(call.token)).allows("agent", config.nodeName, "read"),
  ).catch(crashOnBug);
  if (canReadLog !== true) return [];
  return warnings.map(({ text: Text, count: Count }) => ({
    Nodes: [{ Name: config.nodeName, Count }],
    NodeCount: 1,
    Text,
  }));
}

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
