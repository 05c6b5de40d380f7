import { writeFile } from "node:fs/promises";
import { isIP } from "node:net";
import { resolve } from "node:path";
import type { Endpoint } from "../../api/client/index.ts";
import { diskFiles, loadConfig, thisHost } from "../../daemon/config/index.ts";
import { prepareCluster } from "../../daemon/lifecycle/index.ts";
import { realPlatform } from "../../lib/platform/index.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import { fileError } from "../../lib/util/file-error.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { Flags } from "../flags.ts";
import type { DockerCall } from "./command.ts";
import { addressesOf } from "./swarm.ts";

/** Commands for those who join. */
export interface JoinCommands {
  readonly server: string;
  readonly worker: string;
}

/** The configuration. It is written where the command runs, as `tls ca create` does. */
export const FILE = "kvorum.json";

/** Writes what an agent needs to begin a cluster when it is started. */
export async function prepareAgent({ flags, api, terminal }: DockerCall, accessToken: string): Promise<JoinCommands> {
  const { endpoint } = api.client;
  const settings = settingsOf(flags, endpoint);
  if ((await diskFiles.kind(FILE)) !== "none")
    throw new BadRequestError(`No agent runs at ${endpoint.origin}, and ${FILE} is there already: start one with it`);
  await using scope = new Scope();
  const platform = realPlatform(scope, { log: { level: "warn", write: (text) => terminal.error(text.trimEnd()) } });
  const config = await loadConfig({ flags: new Map([["hcl", [JSON.stringify(settings)]]]), files: diskFiles, host: thisHost });
  const { ListenAddr: listen, AdvertiseAddr: advertise } = addressesOf(flags);
  const { joinTokens, address } = await prepareCluster({ config, platform, interfaces: thisHost.interfaces(), listen, advertise, accessToken });
  await writeFile(FILE, `${JSON.stringify(settings, undefined, 2)}\n`, { flag: "wx" }).catch((error: unknown) => {
    throw fileError(error, "open", FILE);
  });
  const join = (token: string): string => `kvorum swarm join --token ${token} ${address}`;
  return { server: join(joinTokens.manager), worker: join(joinTokens.worker) };
}

function settingsOf(flags: Flags, endpoint: Endpoint): JsonObject {
  if (endpoint.kind === "unix" || !/^(127\.|localhost$|::1$)/.test(endpoint.host))
    throw new KvorumError("config", `No agent runs at ${endpoint.kind === "unix" ? endpoint.path : endpoint.origin}: run this on the machine itself`);
  const [bind, advertise] = ["listen-addr", "advertise-addr"].map((name) => flags.string(name).replace(/:\d+$/, ""));
  return {
    data_dir: resolve(flags.string("data-dir", "kvorum-data")),
    ...(isGiven(bind) ? { bind_addr: bind } : {}),
    ...(isGiven(advertise) ? { advertise_addr: advertise } : {}),
    ...(endpoint.host === "127.0.0.1" || endpoint.host === "localhost" ? {} : { client_addr: endpoint.host }),
    ...(endpoint.port === 8500 ? {} : { ports: { http: endpoint.port } }),
  };
}

/** A network interface is for the join port alone: the agent has its own ways to name one. */
function isGiven(address: string | undefined): address is string {
  return address !== undefined && isIP(address) !== 0 && address !== "0.0.0.0" && address !== "::";
}
