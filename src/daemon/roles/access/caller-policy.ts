import { hostname } from "node:os";
import type { CallerAuthorizationPolicy } from "../../../api/callers/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { parseCidrs } from "../../../lib/util/net/subnet.ts";
import { DEFAULT_READ_OPTIONS, type RpcBackend } from "../../../model/index.ts";
import type { StateStore } from "../../../server/state/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import type { NodeOptions } from "../options.ts";

/** Returns whether ACLs reject every request that no policy allows. */
export function isAclDefaultDeny({ access }: Pick<RuntimeConfig, "access">): boolean {
  return access.enabled && access.defaultPolicy === "deny";
}

/**
 * Builds the caller access policy that the HTTP API and the Engine API share. Only servers pass
 * `state`.
 */
export function buildCallerPolicy(
  { config, swarmState }: NodeOptions,
  backend: RpcBackend,
  state?: StateStore,
): CallerAuthorizationPolicy {
  const corsHeader = Object.entries(config.http.responseHeaders).find(
    ([name]) => name.toLowerCase() === "access-control-allow-origin",
  );
  return {
    ownNames: getOwnHostNames(config).map(normalizeName),
    allowedHosts: config.http.allowedHosts.map(normalizeName),
    corsOrigin: corsHeader?.[1] ?? "",
    adminNetworks: parseCidrs(config.http.allowAdminFrom),
    aclsDenyByDefault: isAclDefaultDeny(config),
    runsScriptChecks: config.agent.remotePrograms,
    isRestricted: () =>
      swarmState !== undefined || state?.workloads.cluster().value?.restricted === true,
    reachesLeader: () => reachesLeader(backend),
  };
}

/** Makes a read that only a leader answers, and that needs no token. */
async function reachesLeader(backend: RpcBackend): Promise<boolean> {
  try {
    await backend.call("Swarm.Restricted", { options: DEFAULT_READ_OPTIONS });
    return true;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return false;
  }
}

/**
 * Returns the host names that resolve to this agent and that an attacker cannot register in public
 * DNS.
 */
function getOwnHostNames({ nodeName, dns }: RuntimeConfig): readonly string[] {
  const machine = hostname();
  const [shortName = machine] = machine.split(".");
  const domains = [dns.domain, dns.altDomain].filter((domain) => domain !== "");
  return [
    nodeName,
    machine,
    shortName,
    `${shortName}.local`,
    ...domains.map((domain) => `*.${domain}`),
  ];
}

function normalizeName(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}
