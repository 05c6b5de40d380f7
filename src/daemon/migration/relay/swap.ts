import type { TlsClientOptions } from "../../../api/client/index.ts";
import type { Platform } from "../../../lib/platform/index.ts";
import { getErrorMessage, ignoreOperationalError, KvorumError } from "../../../lib/util/errors.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import { STORE_TITLES } from "../cutover/store.ts";
import { ConsulServers } from "./consul-servers.ts";
import { HttpStore } from "./http-store.ts";

/** The timeout for connecting to the Consul agent on this host. */
const LOCAL_CONNECT_TIMEOUT_MS = 1_000;

export interface SwapOptions {
  readonly config: RuntimeConfig;
  readonly platform: Platform;
  readonly tls: TlsClientOptions;
  /** Rejects if the agent could not start on this host. */
  readonly checkHost: () => Promise<void>;
  /** Called when the operator may stop Consul. */
  readonly onReady: () => void;
}

/**
 * Waits while another agent listens on this agent's gossip port. Rejects if this agent could not
 * start or relay, so that the operator finds out while Consul is still running.
 */
export async function waitForConsulToStop(options: SwapOptions): Promise<void> {
  const { config, platform, checkHost, onReady } = options;
  const address = config.gossip.lan?.bind ?? "";
  for (let isFirst = true; ; isFirst = false) {
    // An idle connection closes at the moment that Consul exits, or when Consul times it out.
    let onClose = (): void => undefined;
    const closed = new Promise<void>((resolve) => (onClose = () => resolve()));
    const connection = await platform.network
      .connect(address, () => ({ onData: () => undefined, onClose }), LOCAL_CONNECT_TIMEOUT_MS)
      .catch(ignoreOperationalError);
    if (connection === undefined) return;
    try {
      if (isFirst) {
        await checkHost();
        await checkServers(options);
        onReady();
      }
      await closed;
    } finally {
      connection.destroy();
    }
  }
}

/** Tests the server addresses, the certificates and the migration token. */
async function checkServers({ config, platform, tls }: SwapOptions): Promise<void> {
  const { consulServers, token } = config.migration;
  using api = new ConsulServers(consulServers, tls, platform.random);
  const store = new HttpStore({
    title: STORE_TITLES.consul,
    api,
    token,
    hasAcls: config.access.enabled,
    clock: platform.clock,
    signal: new AbortController().signal,
  });
  try {
    await store.writeConfirmation(config.nodeName, 0);
    await store.checkPolicyAccess();
  } catch (error) {
    const hint = "Check migration.consul_servers and migration.token";
    throw new KvorumError("config", `${getErrorMessage(error)}. ${hint}`, { cause: error });
  }
}
