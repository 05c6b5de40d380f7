import { KvorumError } from "../../lib/util/errors.ts";
import { promised, type Soon } from "../../lib/util/later.ts";
import { STABLE_SHAPE } from "../../lib/util/stable-shape.ts";
import { ALLOW_ALL, createAuthorizer } from "../../model/acl/index.ts";
import { authorizeCaller, isAdministrator, type Privilege } from "../callers/index.ts";
import type { Answer } from "./answer.ts";
import type { Call } from "./call.ts";
import { guardedAgent } from "./guarded-agent.ts";
import type { AccessPort } from "./ports.ts";
import { privilegeOf } from "./privileges.ts";
import type { Route, RouteContext } from "./route.ts";

/** Of an agent without access control. */
export const OPEN_ACCESS: AccessPort = {
  authorizer: async () => ALLOW_ALL,
  setToken: async () => {
    throw new KvorumError("internal", "ACL support disabled");
  },
};

/** What the agent answers by itself; all else the servers decide. */
const OWN = ["/v1/agent/", "/v1/event/", "/debug/"];

/** Runs a route after authorizing its caller and, for the agent's own routes, its token. */
export function handle(route: Route, call: Call, context: RouteContext): Soon<Answer> {
  const privilege = privilegeOf(route, call);
  return privilege === undefined ? handleWithAcls(route, call, context) : handlePrivileged(route, call, context, privilege);
}

const WITHOUT_HOST_RULE = createAuthorizer([{ named: [], whole: { host: "deny" } }], "allow");

async function handlePrivileged(route: Route, call: Call, context: RouteContext, privilege: Privilege): Promise<Answer> {
  const { callers, agent, config } = context;
  const { request } = call.source;
  if (callers === undefined) return promised(handleWithAcls(route, call, context));
  if (request === undefined) throw new KvorumError("permission-denied", "Permission denied: cannot identify the caller");
  await authorizeCaller(callers, { request, privilege, token: call.token });
  // A script check runs as the agent's user, who is an administrator.
  const deniesScripts = privilege === "registration" && callers.runsScriptChecks && !(await isAdministrator(callers, request));
  if (!deniesScripts) return promised(handleWithAcls(route, call, context));
  try {
    return await promised(handleWithAcls(route, call, { ...context, agent: guardedAgent(agent, WITHOUT_HOST_RULE, config.nodeName) }));
  } catch (error) {
    // Report why the caller is not an administrator, instead of an ACL rule that it never had.
    if (error instanceof KvorumError && error.code === "permission-denied") await authorizeCaller(callers, { request, privilege: "admin", token: call.token });
    throw error;
  }
}

function handleWithAcls(route: Route, call: Call, context: RouteContext): Soon<Answer> {
  if (!context.config.accessControl || !isOwn(route)) return route.handle(call, context);
  return handleGuarded(route, call, context);
}

/** Asked for every request, so the answer is kept. */
const ownRoutes = new WeakMap<Route, boolean>();

function isOwn(route: Route): boolean {
  const known = ownRoutes.get(route);
  if (known !== undefined) return known;
  const own = OWN.some((path) => route.path.startsWith(path));
  ownRoutes.set(route, own);
  return own;
}

async function handleGuarded(route: Route, call: Call, context: RouteContext): Promise<Answer> {
  const may = await context.access.authorizer(call.token);
  return promised(route.handle(call, { ...STABLE_SHAPE, ...context, may, agent: guardedAgent(context.agent, may, context.config.nodeName) }));
}
