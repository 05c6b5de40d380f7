import { once } from "node:events";
import type { Server } from "node:http";
import type { ListenOptions } from "node:net";
import { formatAddress, listenOnUnixSocket } from "../../lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";

/**
 * Listens on `unix:///PATH` or `tcp://HOST:PORT` and returns the bound address. Rejects with code
 * `unavailable` on failure.
 */
export async function listenOnAddress(server: Server, address: string): Promise<string> {
  const path = /^unix:\/\/(.+)$/.exec(address)?.[1];
  try {
    if (path === undefined) return await open(server, parseTcpAddress(address));
    await listenOnUnixSocket(server, path);
    return address;
  } catch (error) {
    if (error instanceof KvorumError) throw error;
    throw new KvorumError("unavailable", `Cannot listen on ${address}: ${getErrorMessage(error)}`, {
      cause: error,
    });
  }
}

function parseTcpAddress(address: string): ListenOptions {
  const [, host = "", port = ""] = /^tcp:\/\/(.*):(\d+)\/?$/.exec(address) ?? [];
  if (port === "")
    throw new KvorumError(
      "config",
      `Cannot listen on ${address}: it is neither unix:///PATH nor tcp://HOST:PORT`,
    );
  return { host: host.replace(/^\[|\]$/g, "") || "0.0.0.0", port: Number(port) };
}

async function open(server: Server, options: ListenOptions): Promise<string> {
  await once(server.listen(options), "listening");
  const bound = server.address();
  if (bound === null || typeof bound === "string") return "";
  return `tcp://${formatAddress(bound.address, bound.port)}`;
}
