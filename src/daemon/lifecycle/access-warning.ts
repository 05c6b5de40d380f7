import { SUPPORTS_SOCKET_OWNER_LOOKUP } from "../../lib/platform/index.ts";
import type { RunningClient, RunningServer } from "../roles/index.ts";
import type { SwarmMembership } from "./membership.ts";

const UNIDENTIFIED =
  "This system does not report the owners of connections, so every local user can administer the swarm. Serve the HTTP API only on a unix socket (addresses.http), or enable ACLs.";

/** Returns a warning about insecure access to a swarm manager, if there is one. */
export function getInsecureAccessWarning(
  agent: RunningServer | RunningClient,
  membership: SwarmMembership | undefined,
): string | undefined {
  if (!("state" in agent) || membership?.identity === undefined) return undefined;
  return SUPPORTS_SOCKET_OWNER_LOOKUP || agent.callers.aclsDenyByDefault ? undefined : UNIDENTIFIED;
}
