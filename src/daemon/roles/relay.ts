import type { TlsClientOptions } from "../../api/client/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RpcBackend } from "../../model/index.ts";
import { isRelaying } from "../config/index.ts";
import type { Relay } from "../migration/index.ts";
import { loadCaCertificates, loadKeyPair } from "./https.ts";
import type { GossipPools, NodeOptions } from "./options.ts";

/** Loads and opens the relay if the agent is migrating from Consul. */
export async function openRelay(
  options: NodeOptions,
  scope: Scope,
  pools: GossipPools | undefined,
  kvorum: RpcBackend,
): Promise<Relay | undefined> {
  if (!isRelaying(options.config) || pools === undefined) return undefined;
  const { Relay } = await import("../migration/index.ts");
  return Relay.open({ ...options, scope, kvorum, lan: pools.lan, tls: await loadTls(options) });
}

/** Waits until the Consul agent that this agent replaces has stopped, if there is one. */
export async function waitForSwap(options: NodeOptions, onReady: () => void): Promise<void> {
  if (!isRelaying(options.config) || options.config.server) return;
  const { waitForConsulToStop } = await import("../migration/index.ts");
  // Code that is loaded now does not lengthen the gap between the two agents.
  await import("../migration/takeover/index.ts");
  await waitForConsulToStop({ ...options, onReady, tls: await loadTls(options) });
}

/** Returns the credentials that a Consul client with this configuration shows to its servers. */
async function loadTls({ config, platform: { files } }: NodeOptions): Promise<TlsClientOptions> {
  const { tls, datacenter, dns } = config;
  const serverName = `server.${datacenter}.${dns.domain.replace(/\.$/, "")}`;
  return {
    authorities: await loadCaCertificates(tls, files),
    ...(await loadKeyPair(tls, files)),
    ...(tls.verifyServerHostname && { serverName }),
  };
}
