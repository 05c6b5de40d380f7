import { markActivity } from "../../lib/util/activity.ts";
import { type MaybeAsync, toAwaitable } from "../../lib/util/async/maybe-async.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import { ALLOW_ALL, type Authorizer, createAuthorizer } from "../../model/acl/index.ts";
import { ANONYMOUS_TOKEN_ID } from "../../model/index.ts";
import { authorizeCaller, isAdministrator, type PrivilegeLevel } from "../callers/index.ts";
import { withAclEnforcement } from "./agent-acl.ts";
import type { AgentAclService, AgentApi } from "./interfaces.ts";
import { getRequiredPrivilege } from "./privileges.ts";
import { HttpApiRequest } from "./request.ts";
import { FILTERED_BY_ACLS_HEADERS, type RouteResponse } from "./responses/route-response.ts";
import type { Route, RouteContext } from "./route.ts";
import { checkQueryOptions } from "./scope.ts";

/** Allows everything. Used when ACLs are disabled. */
export const ALLOW_ALL_ACL_SERVICE: AgentAclService = {
  authorizer: async () => ALLOW_ALL,
  setToken: async () => {
    throw new KvorumError("internal", "ACL support disabled");
  },
};

/** Path prefixes that the agent authorizes locally. The servers authorize all other routes. */
const AGENT_PATH_PREFIXES = ["/v1/agent/", "/v1/event/", "/debug/"];

/**
 * Runs a route handler. First checks that the caller has the privilege that the route requires and,
 * for routes that the agent authorizes locally, resolves the ACL token.
 */
export function handleRoute(
  route: Route,
  call: HttpApiRequest,
  context: RouteContext,
): MaybeAsync<RouteResponse> {
  markActivity("route", route.path);
  checkQueryOptions(route, call, context);
  const privilege = getRequiredPrivilege(route, call);
  return privilege === undefined
    ? handleWithAcls(route, call, context)
    : handlePrivileged(route, call, context, privilege);
}

const WITHOUT_HOST_RULE = createAuthorizer([{ named: [], global: { host: "deny" } }], "allow");

async function handlePrivileged(
  route: Route,
  call: HttpApiRequest,
  context: RouteContext,
  privilege: PrivilegeLevel,
): Promise<RouteResponse> {
  const { callers, agent, config } = context;
  const { request } = call.source;
  if (callers === undefined) return toAwaitable(handleWithAcls(route, call, context));
  if (request === undefined)
    throw new KvorumError("permission-denied", "Permission denied: cannot identify the caller");
  await authorizeCaller(callers, { request, privilege, token: call.token });
  // Script checks run as the agent's OS user, so only administrators may register them.
  const deniesScripts =
    privilege === "registration" &&
    callers.runsScriptChecks &&
    !(await isAdministrator(callers, request));
  if (!deniesScripts) return toAwaitable(handleWithAcls(route, call, context));
  try {
    return await toAwaitable(
      handleWithAcls(route, call, {
        ...context,
        agent: withAclEnforcement(agent, WITHOUT_HOST_RULE, config.nodeName),
      }),
    );
  } catch (error) {
    // The denial comes from the `host` rule that was added above, which the caller cannot see.
    // Repeat the administrator check, whose error states the real reason.
    if (error instanceof KvorumError && error.code === "permission-denied")
      await authorizeCaller(callers, { request, privilege: "admin", token: call.token });
    throw error;
  }
}

function handleWithAcls(
  route: Route,
  call: HttpApiRequest,
  context: RouteContext,
): MaybeAsync<RouteResponse> {
  if (!context.config.accessControl || !isAgentRoute(route)) return route.handle(call, context);
  return handleGuarded(route, call, context);
}

/** Caches `isAgentRoute`, which runs on every request. */
const agentRouteCache = new WeakMap<Route, boolean>();

function isAgentRoute(route: Route): boolean {
  const known = agentRouteCache.get(route);
  if (known !== undefined) return known;
  const own = AGENT_PATH_PREFIXES.some((path) => route.path.startsWith(path));
  agentRouteCache.set(route, own);
  return own;
}

/**
 * Maps each list route to a function that counts its unfiltered rows. The count shows whether ACLs
 * have hidden any rows.
 */
const LIST_SIZES: Readonly<
  Record<string, (agent: AgentApi, call: HttpApiRequest) => number | Promise<number>>
> = {
  "/v1/agent/services": ({ local }) => local.services("").length,
  "/v1/agent/checks": ({ local }) => local.checks("").length,
  "/v1/agent/members": async (agent, { query }) =>
    (await agent.members({ wan: query.get("wan") !== "", segment: "" })).length,
  "/v1/event/list": ({ events }) => events.recent().length,
};

async function handleGuarded(
  route: Route,
  call: HttpApiRequest,
  context: RouteContext,
): Promise<RouteResponse> {
  const authorizer = await context.access.authorizer(call.token);
  const response = await handleAs(authorizer, route, call, context);
  const mayHaveWaited =
    call.method === "GET" && (call.query.has("index") || call.query.has("hash"));
  if (!mayHaveWaited) return response;
  // The token may have expired or lost permissions during the wait.
  const current = await context.access.authorizer(call.token);
  if (current === authorizer) return response;
  const where = { path: call.path, rest: call.rest, query: call.query.without("index", "hash") };
  return handleAs(current, route, new HttpApiRequest(where, call.source), context);
}

async function handleAs(
  authorizer: Authorizer,
  route: Route,
  call: HttpApiRequest,
  context: RouteContext,
): Promise<RouteResponse> {
  const agent = withAclEnforcement(context.agent, authorizer, context.config.nodeName);
  const response = await toAwaitable(
    route.handle(call, {
      ...V8_SPREAD_WORKAROUND,
      ...context,
      authorizer,
      agent,
    }),
  );
  const countRows = LIST_SIZES[route.path];
  if (countRows === undefined || authorizer.accessorId === ANONYMOUS_TOKEN_ID) return response;
  const isFiltered = (await countRows(agent, call)) < (await countRows(context.agent, call));
  return isFiltered
    ? { ...response, headers: [...response.headers, ...FILTERED_BY_ACLS_HEADERS] }
    : response;
}
