import { markActivity } from "../../lib/util/activity.ts";
import { type MaybeAsync, toAwaitable } from "../../lib/util/async/maybe-async.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import { ALLOW_ALL, type Authorizer, createAuthorizer } from "../../model/acl/index.ts";
import { ANONYMOUS_TOKEN_ID } from "../../model/index.ts";
import {
  authorizeCaller,
  authorizeSite,
  isAdministrator,
  type PrivilegeLevel,
} from "../callers/index.ts";
import { withAclEnforcement } from "./agent-acl.ts";
import { createBadRequestError } from "./errors.ts";
import { logIgnoredParameters } from "./ignored-parameters.ts";
import type { AgentAclService, AgentApi } from "./interfaces.ts";
import { getRequiredPrivilege } from "./privileges.ts";
import type { QueryParams } from "./query.ts";
import { HttpApiRequest } from "./request.ts";
import { FILTERED_BY_ACLS_HEADERS, type RouteResponse } from "./responses/route-response.ts";
import type { Route, RouteContext } from "./route.ts";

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
 * Query parameters for scopes that Kvorum does not support, such as namespaces, each with the
 * reason to show in the error.
 */
const UNSUPPORTED_SCOPES = Object.entries({
  ns: "Namespaces are a Consul Enterprise feature",
  partition: "Partitions are a Consul Enterprise feature",
  "sameness-group": "Sameness groups are a Consul Enterprise feature",
  peer: "Cluster peering is not supported",
});

/**
 * Query options that a route ignores unless it declares them, as in Consul. Client libraries pass
 * one set of options to every call.
 */
const OPTIONAL_PARAMETERS = ["filter", "node-meta", "merge-central-config"];

const CHECKED_PARAMETERS: ReadonlySet<string> = new Set([
  ...UNSUPPORTED_SCOPES.map(([name]) => name),
  ...OPTIONAL_PARAMETERS,
]);

const FALSE_VALUE = /^(false|f|0|no|off)$/i;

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
  if (call.method !== "GET") call.query = omitDisabledFlags(route, call.query);
  const privilege = getRequiredPrivilege(route, call);
  if (privilege !== "application") return handlePrivileged(route, call, context, privilege);
  const { callers } = context;
  const request = call.source.mayComeFromBrowser ? call.source.origin : undefined;
  if (callers !== undefined && request !== undefined)
    authorizeSite(callers, { request, privilege, token: call.token });
  return handleWithAcls(route, call, context);
}

const WITHOUT_HOST_RULE = createAuthorizer([{ named: [], global: { host: "deny" } }], "manage");

async function handlePrivileged(
  route: Route,
  call: HttpApiRequest,
  context: RouteContext,
  privilege: PrivilegeLevel,
): Promise<RouteResponse> {
  const { callers, agent, config } = context;
  const request = call.source.origin;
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

/**
 * Throws an error with code `bad-request` if the request selects a namespace, partition or peer.
 * Logs options that the route ignores, at a limited rate.
 */
function checkQueryOptions(route: Route, { query }: HttpApiRequest, context: RouteContext): void {
  if (!query.hasAny(CHECKED_PARAMETERS)) return;
  // Skip Engine API routes, because they define their own query parameters.
  if (route.path.startsWith("/v1/engine/")) return;
  for (const [name, reason] of UNSUPPORTED_SCOPES) {
    const value = query.get(name);
    const isDefault = value === "default" && (name === "ns" || name === "partition");
    if (value !== "" && !isDefault)
      throw createBadRequestError(`Invalid query parameter: "${name}" - ${reason}`);
  }
  const ignored = OPTIONAL_PARAMETERS.filter(
    (name) =>
      (name === "merge-central-config" ? query.has(name) : query.get(name) !== "") &&
      !route.parameters.some((parameter) => parameter.name === name),
  );
  if (ignored.length > 0) logIgnoredParameters(route, ignored, context);
}

/** Drops each flag that has a false value, so that `?recurse=false` does not delete a prefix. */
function omitDisabledFlags({ parameters }: Route, query: QueryParams): QueryParams {
  if (query.names.length === 0) return query;
  const disabled = parameters.filter(
    ({ kind, name }) => kind === "presence" && FALSE_VALUE.test(query.get(name)),
  );
  return disabled.length === 0 ? query : query.without(...disabled.map(({ name }) => name));
}
