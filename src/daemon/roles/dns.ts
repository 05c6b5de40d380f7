import type { ReadCache } from "../../agent/discovery/index.ts";
import {
  type DnsOptions,
  type DnsServer,
  type DnsSettings,
  startDnsServer,
} from "../../api/dns/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { LocalStateReader, RpcBackend } from "../../model/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { NodeOptions } from "./options.ts";

interface DnsDeps {
  readonly options: NodeOptions;
  readonly backend: RpcBackend;
  readonly cache: Pick<ReadCache, "get">;
  readonly local: LocalStateReader | undefined;
  readonly members: DnsOptions["members"];
  readonly registrations: DnsOptions["registrations"];
  readonly outcomes: DnsOptions["outcomes"];
  readonly explainEmptyLookup: DnsOptions["explainEmptyLookup"];
  readonly scope: Scope;
}

/** Starts the DNS server if the configuration has listen addresses for it. */
export async function startDnsIfConfigured({
  options,
  backend,
  cache,
  local,
  members,
  registrations,
  outcomes,
  explainEmptyLookup,
  scope,
}: DnsDeps): Promise<DnsServer | undefined> {
  const { config, platform } = options;
  if (config.dns.listen.length === 0) return undefined;
  const { domain, altDomain, translateWanAddrs } = config.dns;
  const identity = {
    domain,
    altDomain,
    translateWanAddrs,
    datacenter: config.datacenter,
    nodeName: config.nodeName,
  };
  return scope.use(
    await startDnsServer({
      identity,
      settings: getDnsSettings(config),
      listenAddresses: config.dns.listen,
      local,
      backend,
      cache,
      members,
      registrations,
      outcomes,
      explainEmptyLookup,
      platform,
    }),
  );
}

/** Returns the reloadable DNS settings. */
export function getDnsSettings({ dns }: RuntimeConfig): DnsSettings {
  return dns;
}
