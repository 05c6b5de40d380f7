import { ALLOW_ALL } from "../acl/index.ts";
import { KvorumError } from "../base/errors.ts";
import { promised, type Soon } from "../base/later.ts";
import type { Answer } from "./answer.ts";
import type { Call } from "./call.ts";
import { guardedAgent } from "./guarded-agent.ts";
import type { AccessPort } from "./ports.ts";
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

/** Lets a route answer, what is the agent's own only as far as the token of the request goes. */
export function handle(route: Route, call: Call, context: RouteContext): Soon<Answer> {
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
  return promised(route.handle(call, { ...context, may, agent: guardedAgent(context.agent, may, context.config.nodeName) }));
}
