import { KvorumError } from "../../../lib/util/errors.ts";
import type { Backend } from "../../../model/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";

const READ = {
  datacenter: "",
  token: "",
  consistency: "default",
  maxStaleMs: undefined,
  minIndex: 0,
  maxWaitMs: 0,
  filter: "",
} as const;

/** Returns whether ACLs reject every request that no policy allows. */
export function aclsDenyByDefault({ access }: Pick<RuntimeConfig, "access">): boolean {
  return access.enabled && access.defaultPolicy === "deny";
}

/**
 * Asks the leader whether the cluster is restricted. A server must not allow a request based on its
 * local state alone, because that state is empty or stale after startup. Resolves with `undefined`
 * if no leader responds.
 */
export async function fetchIsClusterRestricted(backend: Backend): Promise<boolean | undefined> {
  try {
    return (await backend.call("Swarm.Restricted", { options: READ })).value;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    // The leader is too old to have this RPC method, so the cluster cannot be restricted.
    return error.code === "not-found" ? false : undefined;
  }
}
