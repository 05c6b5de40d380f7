import { type Logger, REPORTS_CONNECTION_OWNERS } from "../../lib/platform/index.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";
import type { Membership } from "./membership.ts";

const UNRESTRICTED =
  'This swarm is not restricted: workers and local users may be able to administer it and read its secrets. Once all managers are upgraded, run "kvorum swarm update --restrict-access" on one of them.';
const UNIDENTIFIED =
  "This system does not report the owners of connections, so every local user can administer the swarm. Serve the HTTP API only on a unix socket (addresses.http), or enable ACLs.";

/** Returns a warning about insecure access to a swarm manager, if there is one. */
export function getAccessWarning(
  agent: RunningNode | RunningClient,
  membership: Membership | undefined,
): string | undefined {
  const cluster = "state" in agent ? agent.state.swarm.cluster().value : undefined;
  // No warning applies to a cluster that was formed from configuration files, because it has no
  // swarm certificates.
  if (cluster === undefined || membership?.identity === undefined) return undefined;
  if (cluster.restricted !== true) return UNRESTRICTED;
  return REPORTS_CONNECTION_OWNERS || agent.callers.aclsDenyByDefault ? undefined : UNIDENTIFIED;
}

/**
 * Logs the access warning, if there is one. First checks with the leader, because the local state
 * may be stale.
 */
export async function logAccessWarning(
  agent: RunningNode | RunningClient,
  membership: Membership | undefined,
  logger: Logger,
): Promise<void> {
  const warning = getAccessWarning(agent, membership);
  if (warning === undefined || (warning === UNRESTRICTED && (await agent.callers.isRestricted())))
    return;
  logger.warn(warning);
}
