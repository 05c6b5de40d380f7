import { type AgentWatch, checkWatchEndpoint, decodeWatches, Watches } from "../../agent/watch/index.ts";
import { Client, readBlocking } from "../../api/client/index.ts";
import type { HttpServer } from "../../api/consul/index.ts";
import { parseAddress } from "../../lib/platform/index.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { NodeOptions } from "./options.ts";

/** The watches of a configuration. Throws `config` with Consul's words when one is at fault, or when they could ask nobody. */
export function watchesOf({ watches, http }: RuntimeConfig): readonly AgentWatch[] {
  const decoded = decodeWatches(watches as readonly JsonObject[]);
  checkWatchEndpoint(decoded, http.listen);
  return decoded;
}

/** Begins the watches of this agent: they ask at its own HTTP API, as any program would. */
export async function startWatches(http: HttpServer, { config, platform }: NodeOptions, scope: Scope): Promise<Watches> {
  const address = ownDoor(http.addresses[0] ?? "");
  const watches = scope.use(
    await Watches.open({
      folder: config.dataDir,
      platform,
      logger: platform.log.logger.named("watch"),
      createClient: (token) => {
        const client = new Client({ address, token });
        return { ask: (question, options) => readBlocking(client, question, options), [Symbol.dispose]: () => client[Symbol.dispose]() };
      },
    }),
  );
  await watches.configure(watchesOf(config));
  return watches;
}

/** Where this process reaches an API that listens on all addresses. */
function ownDoor(bound: string): string {
  if (bound.startsWith("unix:")) return bound;
  const { host, port } = parseAddress(bound);
  if (host === "0.0.0.0") return `127.0.0.1:${port}`;
  return host === "::" ? `[::1]:${port}` : bound;
}
