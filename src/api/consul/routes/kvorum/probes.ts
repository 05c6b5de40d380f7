// Liveness and readiness routes, with the parameters and output of etcd's and kube-apiserver's.
import type { ReadinessChecks } from "../../../../model/index.ts";
import { createBadRequestError } from "../../errors.ts";
import type { HttpApiRequest } from "../../request.ts";
import { type RouteResponse, textResponse } from "../../responses/route-response.ts";
import { queryParam, type Route } from "../../route.ts";

const PARAMETERS = [
  queryParam("verbose", "presence", "Lists the checks even if all of them pass"),
  queryParam("exclude", "text", "The name of a check to ignore. May be repeated"),
];

export const probeRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/livez",
    description: "Check that the agent responds",
    parameters: PARAMETERS,
    responses: { 200: "The agent responds, with or without a leader" },
    handle: async (call) => respondWithChecks(call, { ping: true }),
  },
  {
    method: "GET",
    path: "/readyz",
    description: "Check that the agent can serve requests",
    parameters: PARAMETERS,
    responses: { 200: "The agent is ready", 503: "The result of each check" },
    handle: async (call, { agent }) => respondWithChecks(call, await agent.checkReadiness()),
  },
];

function respondWithChecks({ query }: HttpApiRequest, checks: ReadinessChecks): RouteResponse {
  const excluded: readonly string[] = query.all("exclude");
  const names = Object.keys(checks);
  if (excluded.some((name) => !names.includes(name)))
    throw createBadRequestError(`Unknown check in ?exclude. This agent has: ${names.join(", ")}`);
  const included = names.filter((name) => !excluded.includes(name));
  const report = included
    .map((name) => (checks[name] ? `[+]${name} ok\n` : `[-]${name} failed\n`))
    .join("");
  if (included.some((name) => !checks[name])) return textResponse(503, report);
  return textResponse(200, query.has("verbose") ? `${report}ok\n` : "ok\n");
}
