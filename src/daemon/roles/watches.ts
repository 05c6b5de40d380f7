import type { ConsumerRegistry } from "../../agent/consumers/index.ts";
import {
  type AgentWatch,
  checkWatchEndpoint,
  decodeWatches,
  WatchManager,
} from "../../agent/watch/index.ts";
import { Client, isDenial, runBlockingQuery } from "../../api/client/index.ts";
import type { HttpServer } from "../../api/consul/index.ts";
import { parseAddress } from "../../lib/platform/index.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { NodeOptions } from "./options.ts";

/**
 * Parses the configured watches. Throws an error with code `config` with Consul's message if one is
 * invalid or there is no HTTP listener for them to query.
 */
export function parseConfiguredWatches({ watches, http }: RuntimeConfig): readonly AgentWatch[] {
  const decoded = decodeWatches(watches as readonly JsonObject[]);
  checkWatchEndpoint(decoded, http.listen);
  return decoded;
}

/** Starts the agent's watches, which query its own HTTP API like any other client. */
export async function startWatches(
  http: HttpServer,
  registry: ConsumerRegistry | undefined,
  { config, platform }: NodeOptions,
  scope: Scope,
): Promise<WatchManager> {
  const address = toLocalAddress(http.addresses[0] ?? "");
  const logger = platform.log.logger.named("watch");
  const watches = scope.use(
    await WatchManager.open({
      directory: config.dataDir,
      platform,
      logger,
      consumers: registry && { registry, datacenter: config.datacenter, isDenial },
      createClient: (token) => {
        const client = new Client({ address, token });
        let lastWarning: string | undefined;
        return {
          ask: async (question, options) => {
            const result = await runBlockingQuery(client, question, options);
            const { warning } = result;
            if (warning !== undefined && warning !== lastWarning) logger.warn(warning);
            lastWarning = warning;
            return result;
          },
          isResultEmpty: async (question, signal) => {
            const result = await runBlockingQuery(client, question, { index: undefined, signal });
            return result.isEmpty && !result.isFiltered;
          },
          [Symbol.dispose]: () => client[Symbol.dispose](),
        };
      },
    }),
  );
  await watches.configure(parseConfiguredWatches(config));
  return watches;
}

/**
 * Returns an address at which this process can reach its own listener, replacing a wildcard with
 * loopback.
 */
function toLocalAddress(bound: string): string {
  if (bound.startsWith("unix:")) return bound;
  const { host, port } = parseAddress(bound);
  if (host === "0.0.0.0") return `127.0.0.1:${port}`;
  return host === "::" ? `[::1]:${port}` : bound;
}
