import { hostname } from "node:os";
import type { CallerAuthorizationPolicy } from "../../../api/callers/index.ts";
import { parseCidrs } from "../../../lib/util/net/subnet.ts";
import type { RpcBackend } from "../../../model/index.ts";
import type { ClusterRow } from "../../../model/workload/index.ts";
import type { StateStore } from "../../../server/state/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import type { NodeOptions } from "../options.ts";
import { fetchRestrictedModeStatus, isAclDefaultDeny } from "./restriction.ts";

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
  const localCluster = (): ClusterRow | undefined => state?.workloads.cluster().value;
  let lastKnown: boolean | undefined;
  return {
    ownNames: getOwnHostNames(config).map(normalizeName),
    allowedHosts: config.http.allowedHosts.map(normalizeName),
    corsOrigin: corsHeader?.[1] ?? "",
    adminNetworks: parseCidrs(config.http.allowAdminFrom),
    aclsDenyByDefault: isAclDefaultDeny(config),
    runsScriptChecks: config.agent.remotePrograms,
    mayBeRestricted: () => swarmState !== undefined || localCluster()?.restricted === true,
    reachesLeader: async () => (await fetchRestrictedModeStatus(backend)) !== undefined,
    async isRestricted() {
      // A locked manager cannot read the cluster state, so it assumes that administrative routes
      // are limited to administrators.
      if (swarmState === "locked" || localCluster()?.restricted === true) return true;
      lastKnown = (await fetchRestrictedModeStatus(backend)) ?? lastKnown;
      return lastKnown ?? localCluster() === undefined;
    },
  };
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
