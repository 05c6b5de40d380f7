import { type Logger, SUPPORTS_SOCKET_OWNER_LOOKUP } from "../../lib/platform/index.ts";
import type { RunningClient, RunningServer } from "../roles/index.ts";
import type { SwarmMembership } from "./membership.ts";

const UNRESTRICTED =
  'This swarm is not restricted: workers and local users may be able to administer it and read its secrets. Once all managers are upgraded, run "kvorum swarm update --restrict-access" on one of them.';
const UNIDENTIFIED =
  "This system does not report the owners of connections, so every local user can administer the swarm. Serve the HTTP API only on a unix socket (addresses.http), or enable ACLs.";

/** Returns a warning about insecure access to a swarm manager, if there is one. */
export function getInsecureAccessWarning(
  agent: RunningServer | RunningClient,
  membership: SwarmMembership | undefined,
): string | undefined {
  const cluster = "state" in agent ? agent.state.workloads.cluster().value : undefined;
  // Warn only about clusters that were created with `swarm init`. A cluster that was formed from
  // configuration files has no swarm-issued certificate.
  if (cluster === undefined || membership?.identity === undefined) return undefined;
  if (cluster.restricted !== true) return UNRESTRICTED;
  return SUPPORTS_SOCKET_OWNER_LOOKUP || agent.callers.aclsDenyByDefault ? undefined : UNIDENTIFIED;
}

/**
 * Logs the warning about insecure access, if one applies. Before warning that any client can
 * administer the swarm, confirms this with the leader, because the local state may be stale.
 */
export async function logInsecureAccessWarning(
  agent: RunningServer | RunningClient,
  membership: SwarmMembership | undefined,
  logger: Logger,
): Promise<void> {
  const warning = getInsecureAccessWarning(agent, membership);
  if (warning === undefined || (warning === UNRESTRICTED && (await agent.callers.isRestricted())))
    return;
  logger.warn(warning);
}
