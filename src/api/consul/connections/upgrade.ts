import { KvorumError } from "../../../lib/util/errors.ts";
import { parseWriteOptions } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import type { RouteContext } from "../route.ts";

const REQUIRED_LOG_VERSION = 3;
const KEY_EXPIRY_LOG_VERSION = 7;

/**
 * Rejects with code `unavailable` unless every server supports a log version. Call it before
 * sending a newer request field, which an older server would silently drop.
 */
export async function requireUpgradedServers(
  call: HttpApiRequest,
  context: RouteContext,
  feature: string,
  { version = REQUIRED_LOG_VERSION, options = parseWriteOptions(call, context) } = {},
): Promise<void> {
  try {
    if ((await context.backend.call("Status.LogVersion", { options })) >= version) return;
  } catch (error) {
    // Older servers do not implement this RPC method and return `not-found`.
    if (!(error instanceof KvorumError) || error.code !== "not-found") throw error;
  }
  throw new KvorumError(
    "unavailable",
    `Cannot use ${feature}: a server of this cluster runs an older version of Kvorum. Upgrade that server, then try again`,
  );
}

/** Rejects if a server that forwards or applies the request would drop a key's lifetime. */
export async function requireKeyExpiry(call: HttpApiRequest, context: RouteContext): Promise<void> {
  const { datacenter: target, token } = parseWriteOptions(call, context);
  const local = context.config.datacenter;
  for (const datacenter of new Set([local, target || local])) {
    const required = { version: KEY_EXPIRY_LOG_VERSION, options: { datacenter, token } };
    await requireUpgradedServers(call, context, "keys that expire", required);
  }
}
