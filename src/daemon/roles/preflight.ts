import { getPoolFilePaths, readKeyringFile } from "../../cluster/gossip/index.ts";
import { readPeersFile } from "../../cluster/storage/index.ts";
import {
  type ConnectionHandlers,
  type DatagramHandlers,
  parseAddress,
} from "../../lib/platform/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { AgentTlsManager } from "./agent-security.ts";
import { getPendingCertificate, loadHttpsOptions } from "./https.ts";
import type { NodeOptions } from "./options.ts";

const POOLS = ["lan", "wan"] as const;
const IGNORE_CONNECTION: ConnectionHandlers = { onData: () => undefined, onClose: () => undefined };
const IGNORE_DATAGRAMS: DatagramHandlers = {
  onMessage: () => undefined,
  onSendFailed: () => undefined,
};

/**
 * Checks TLS files, keyrings, `peers.json` and listen addresses before the Raft log is opened, so
 * that a misconfigured server fails before it can bootstrap, vote or run a recovery. Rejects with
 * code `config` or `unavailable`, or with `disk` if another agent is using the data directory.
 */
export async function runPreflightChecks({
  config,
  platform,
  identity,
}: NodeOptions): Promise<void> {
  await AgentTlsManager.open(config, platform.files, identity);
  const https = await loadHttpsOptions(
    config,
    platform.files,
    getPendingCertificate({ config, identity }),
  );
  if (config.gossip.keyringFile)
    for (const kind of config.server ? POOLS : POOLS.slice(0, 1))
      await readKeyringFile(platform.files, getPoolFilePaths(config.dataDir, kind).keyring);
  if (config.server) await readPeersFile(platform.files, config.dataDir);
  const shared = [...gossipAddresses(config), ...config.dns.listen];
  const streams = [
    ...(config.server ? [config.rpcBind] : []),
    ...shared,
    ...config.http.listen,
    ...(https?.listenAddresses ?? []),
  ];
  try {
    for (const address of streams.filter(isFixedPort))
      await (await platform.network.listen(address, () => IGNORE_CONNECTION))[
        Symbol.asyncDispose
      ]();
    for (const address of shared.filter(isFixedPort))
      await (await platform.network.bindDatagrams(address, IGNORE_DATAGRAMS))[
        Symbol.asyncDispose
      ]();
  } catch (error) {
    // If another agent is using this data directory, report the directory lock error rather than
    // the original error, because the lock error identifies the other process.
    if ((await platform.files.list(config.dataDir)).includes("lock"))
      await (await platform.files.lock(config.dataDir))[Symbol.asyncDispose]();
    throw error;
  }
}

function gossipAddresses({ gossip: { lan, wan }, server }: RuntimeConfig): readonly string[] {
  if (lan === undefined) return [];
  return server && wan !== undefined ? [lan.bind, wan.bind] : [lan.bind];
}

function isFixedPort(address: string): boolean {
  return !address.startsWith("unix:") && parseAddress(address).port !== 0;
}
