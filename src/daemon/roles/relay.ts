import type { TlsClientOptions } from "../../api/client/index.ts";
import { DataEncryption } from "../../cluster/storage/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RpcBackend } from "../../model/index.ts";
import { isRelaying } from "../config/index.ts";
import type { Relay } from "../migration/index.ts";
import { AgentTlsManager } from "./agent-security.ts";
import { loadCaCertificates, loadHttpsOptions, loadKeyPair } from "./https.ts";
import type { GossipPools, NodeOptions } from "./options.ts";
import { parseConfiguredWatches } from "./watches.ts";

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
  const checkHost = (): Promise<void> => rehearseStart(options);
  await waitForConsulToStop({ ...options, checkHost, onReady, tls: await loadTls(options) });
}

/** Runs the checks of a start that do not need Consul's ports. */
async function rehearseStart({ config, platform }: NodeOptions): Promise<void> {
  const { dataDir: directory, dataKeyFile: keyFile } = config;
  const consulDirectory = config.migration.consulDataDir;
  parseConfiguredWatches(config);
  await AgentTlsManager.open(config, platform.files, undefined);
  await loadHttpsOptions(config, platform.files);
  if (consulDirectory === "") return;
  const { files } = await DataEncryption.open({ platform, directory, keyFile });
  const { rehearseImport } = await import("../migration/takeover/index.ts");
  await rehearseImport({ platform: { ...platform, files }, directory, consulDirectory });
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
