import { writeFile } from "node:fs/promises";
import { isIP } from "node:net";
import { resolve } from "node:path";
import type { Endpoint } from "../../../api/client/index.ts";
import type { DockerCommandContext } from "../../../cli/docker/command.ts";
import type { FlagSet } from "../../../cli/flags.ts";
import { loadConfig, localConfigFileSystem, localHostInfo } from "../../../daemon/config/index.ts";
import { createRealPlatform } from "../../../lib/platform/index.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import { toFileError } from "../../../lib/util/file-error.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import { Scope } from "../../../lib/util/scope.ts";
import { initClusterOffline } from "../../daemon/joining/offline-init.ts";
import { parseAddressFlags } from "./swarm.ts";

/** Commands that join a server or a worker to the cluster. */
export interface JoinCommands {
  readonly server: string;
  readonly worker: string;
}

/** Name of the generated configuration file, which is written to the current directory. */
export const AGENT_CONFIG_FILE = "kvorum.json";

/**
 * Writes the configuration and data that an agent needs to bootstrap a cluster on its first start.
 */
export async function writeAgentBootstrapFiles(
  { flags, api, terminal }: DockerCommandContext,
  accessToken: string,
): Promise<JoinCommands> {
  const { endpoint } = api.client;
  const settings = buildAgentSettings(flags, endpoint);
  if ((await localConfigFileSystem.kind(AGENT_CONFIG_FILE)) !== "none")
    throw new BadRequestError(
      `No agent is running at ${endpoint.origin}, and ${AGENT_CONFIG_FILE} already exists; start an agent with that file`,
    );
  await using scope = new Scope();
  const platform = createRealPlatform(scope, {
    log: { level: "warn", write: (text) => terminal.error(text.trimEnd()) },
  });
  const config = await loadConfig({
    flags: new Map([["hcl", [JSON.stringify(settings)]]]),
    files: localConfigFileSystem,
    host: localHostInfo,
  });
  const { ListenAddr: listen, AdvertiseAddr: advertise } = parseAddressFlags(flags);
  const { joinTokens, address } = await initClusterOffline({
    config,
    platform,
    interfaces: localHostInfo.interfaces(),
    listen,
    advertise,
    accessToken,
  });
  await writeFile(AGENT_CONFIG_FILE, `${JSON.stringify(settings, undefined, 2)}\n`, {
    flag: "wx",
  }).catch((error: unknown) => {
    throw toFileError(error, "open", AGENT_CONFIG_FILE);
  });
  const join = (token: string): string => `kvorum swarm join --token ${token} ${address}`;
  return { server: join(joinTokens.manager), worker: join(joinTokens.worker) };
}

function buildAgentSettings(flags: FlagSet, endpoint: Endpoint): JsonObject {
  if (endpoint.kind === "unix" || !/^(127\.|localhost$|::1$)/.test(endpoint.host))
    throw new KvorumError(
      "config",
      `No agent is running at ${endpoint.kind === "unix" ? endpoint.path : endpoint.origin}; run this command on the agent's host`,
    );
  const [bind, advertise] = ["listen-addr", "advertise-addr"].map((name) =>
    flags.string(name).replace(/:\d+$/, ""),
  );
  return {
    data_dir: resolve(flags.string("data-dir", "kvorum-data")),
    ui: true,
    ...(isSpecificAddress(bind) ? { bind_addr: bind } : {}),
    ...(isSpecificAddress(advertise) ? { advertise_addr: advertise } : {}),
    ...(endpoint.host === "127.0.0.1" || endpoint.host === "localhost"
      ? {}
      : { client_addr: endpoint.host }),
    ...(endpoint.port === 8500 ? {} : { ports: { http: endpoint.port } }),
  };
}

/**
 * Reports whether the value is an IP address other than a wildcard. Returns false for an interface
 * name, which cannot be copied into the agent's configuration because that uses a different syntax
 * for interfaces.
 */
function isSpecificAddress(address: string | undefined): address is string {
  return address !== undefined && isIP(address) !== 0 && address !== "0.0.0.0" && address !== "::";
}
