import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client } from "../../api/client/index.ts";
import { loadConfig, localConfigFileSystem, localHostInfo } from "../../daemon/config/index.ts";
import { openNodeStorage, startServerAgent } from "../../daemon/roles/index.ts";
import { createRealPlatform, type Network, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { generateUuid } from "../../server/index.ts";

const STARTUP_POLL_MS = 20;

const close = async (): Promise<void> => undefined;
const refuse = (): Promise<never> =>
  Promise.reject(new KvorumError("unavailable", "The trial server has no network"));

/** Keeps the copy of a datacenter, with its secrets, apart from other agents and users. */
const NO_NETWORK: Network = {
  listen: async (address) => ({ address, [Symbol.asyncDispose]: close }),
  bindDatagrams: async (address) => ({
    address,
    send: () => undefined,
    [Symbol.asyncDispose]: close,
  }),
  connect: refuse,
  resolve: refuse,
};

/**
 * Starts a server with an empty store in memory, and returns a client with a management token. The
 * server is reachable only through a socket in a private directory, and ends with `scope`.
 */
export async function startTrialServer(scope: Scope, signal: AbortSignal): Promise<Client> {
  const { signals: _, ...platform } = createRealPlatform(scope, {
    log: { level: "error", write: () => undefined },
  });
  // The name is unpredictable, and short enough for the path of a socket.
  const name = `kvorum-trial-${generateUuid(platform.random).slice(-12)}`;
  const directory = join(tmpdir(), name);
  await platform.files.makeDirectory(directory, { private: true });
  scope.defer(() => platform.files.remove(directory));
  const token = generateUuid(platform.random);
  const address = `unix://${join(directory, "http")}`;
  // Gossip stays enabled, because a server without it deregisters Consul's servers at once.
  const settings = {
    server: true,
    bootstrap: true,
    node_name: name,
    data_dir: directory,
    bind_addr: "127.0.0.1",
    ports: { dns: -1, serf_wan: -1 },
    acl: { enabled: true, default_policy: "deny", tokens: { initial_management: token } },
  };
  const file = join(directory, "settings.json");
  await platform.files.replace(file, Buffer.from(JSON.stringify(settings)));
  const flags = new Map([["config-file", [file]]]);
  const config = await loadConfig({ flags, files: localConfigFileSystem, host: localHostInfo });
  const { state } = scope.use(
    await startServerAgent({
      // The setting `addresses.http` would split the path at spaces.
      config: { ...config, http: { ...config.http, listen: [address] } },
      platform: { ...platform, network: NO_NETWORK },
      openStorage: (options) => openNodeStorage({ ...options, directory: "" }),
    }),
  );
  while (!signal.aborted && state.acl.getByName("aclTokens", token).value === undefined)
    await sleepUnlessAborted(platform.clock, STARTUP_POLL_MS, signal);
  return scope.use(new Client({ address, token }));
}
