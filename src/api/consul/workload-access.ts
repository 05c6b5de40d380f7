import { type MaybeAsync, toAwaitable } from "../../lib/util/async/maybe-async.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { authorizeCaller } from "../callers/index.ts";
import type { HttpApiRequest } from "./request.ts";
import type { RouteContext } from "./route.ts";

/**
 * Calls `read`, and includes orchestrator objects only if the caller is an administrator. If this
 * agent or a server denies access, the read runs without orchestrator objects. For example, servers
 * deny access to the workers of a swarm.
 */
export async function withWorkloadAccess<T>(
  { source: { origin }, token }: HttpApiRequest,
  { callers }: RouteContext,
  read: (includesWorkloads: boolean) => MaybeAsync<T>,
): Promise<T> {
  try {
    if (callers !== undefined) {
      if (origin === undefined) return await toAwaitable(read(false));
      await authorizeCaller(callers, { request: origin, privilege: "admin", token });
    }
    return await toAwaitable(read(true));
  } catch (error) {
    if (error instanceof KvorumError && error.code === "permission-denied")
      return toAwaitable(read(false));
    throw error;
  }
}
