import {
  type DnsOptions,
  type DnsServer,
  type DnsSettings,
  startDnsServer,
} from "../../api/dns/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { NodeOptions } from "./options.ts";

interface DnsDeps
  extends Omit<DnsOptions, "identity" | "settings" | "listenAddresses" | "platform"> {
  readonly options: NodeOptions;
  readonly scope: Scope;
}

/** Starts the DNS server if the configuration has listen addresses for it. */
export async function startDnsIfConfigured({
  options,
  scope,
  ...sources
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
      ...sources,
      identity,
      settings: getDnsSettings(config),
      listenAddresses: config.dns.listen,
      platform,
    }),
  );
}

/** Returns the reloadable DNS settings. */
export function getDnsSettings({ dns }: RuntimeConfig): DnsSettings {
  return dns;
}
