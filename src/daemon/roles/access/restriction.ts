import { KvorumError } from "../../../lib/util/errors.ts";
import { DEFAULT_READ_OPTIONS, type RpcBackend } from "../../../model/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";

/** Returns whether ACLs reject every request that no policy allows. */
export function isAclDefaultDeny({ access }: Pick<RuntimeConfig, "access">): boolean {
  return access.enabled && access.defaultPolicy === "deny";
}

/**
 * Asks the leader whether the cluster limits administrative requests to administrators. The local
 * state cannot be relied on for this, because it is empty or stale after startup. Resolves with
 * `undefined` if no leader responds.
 */
export async function fetchRestrictedModeStatus(backend: RpcBackend): Promise<boolean | undefined> {
  try {
    return (await backend.call("Swarm.Restricted", { options: DEFAULT_READ_OPTIONS })).value;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return undefined;
  }
}
