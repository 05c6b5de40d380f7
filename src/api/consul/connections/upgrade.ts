import { KvorumError } from "../../../lib/util/errors.ts";
import { parseWriteOptions } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import type { RouteContext } from "../route.ts";

const REQUIRED_LOG_VERSION = 3;

/**
 * Rejects with code `unavailable` unless every server supports log version 3. Call it before
 * sending a newer request field, which an older server would silently drop.
 */
export async function requireUpgradedServers(
  call: HttpApiRequest,
  context: RouteContext,
  feature: string,
): Promise<void> {
  try {
    const options = parseWriteOptions(call, context);
    if ((await context.backend.call("Status.LogVersion", { options })) >= REQUIRED_LOG_VERSION)
      return;
  } catch (error) {
    // Older servers do not implement this RPC method and return `not-found`.
    if (!(error instanceof KvorumError) || error.code !== "not-found") throw error;
  }
  throw new KvorumError(
    "unavailable",
    `Cannot use ${feature}: a server of this cluster runs an older version of Kvorum. Upgrade that server, then try again`,
  );
}
