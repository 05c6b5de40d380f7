import type { IncomingMessage } from "node:http";
import { Client, type TlsClientOptions, TransportError } from "../../../api/client/index.ts";
import type { InternalRequest, RouteResponse } from "../../../api/consul/index.ts";
import { DialError } from "../../../lib/platform/dial/index.ts";
import type { RandomSource } from "../../../lib/platform/index.ts";
import { shuffleInPlace } from "../../../lib/util/collections/shuffle.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { ANONYMOUS_SECRET } from "../../../model/index.ts";
import type { StoreApi } from "./store-api.ts";

/** The headers that describe the result. The agent adds those that depend on its own settings. */
const RELAYED_HEADERS =
  /^(x-consul-(?!default-acl|translate)|x-cache|age$|allow$|retry-after|x-content-|content-sec)/i;

/** Marks a request for Consul. A Kvorum agent that has taken a server's address refuses it. */
export const FOR_CONSUL_HEADER = "x-kvorum-for-consul";
export const MISDIRECTED_STATUS = 421;

/** Sends requests to the HTTP API of one of Consul's servers, and fails over to the others. */
export class ConsulServers implements StoreApi, Disposable {
  readonly #clients: Client[];

  constructor(addresses: readonly string[], tls: TlsClientOptions, random: RandomSource) {
    this.#clients = addresses.map((address) => new Client({ address, tls }));
    shuffleInPlace(this.#clients, (below) => random.int(below));
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client[Symbol.dispose]();
  }

  rotate(): void {
    this.#clients.push(...this.#clients.splice(0, 1));
  }

  /** Retries a write only if it was not sent. Rejects with code `timeout` if it may have been. */
  async send(request: InternalRequest): Promise<RouteResponse> {
    const { method, url, token, body, signal } = request;
    // Without a token, the server would apply its own default token.
    const headers = { ...request.headers, "x-consul-token": token || ANONYMOUS_SECRET };
    const isReplayable = body === undefined || Buffer.isBuffer(body);
    let failure = "";
    for (const client of [...this.#clients]) {
      try {
        const options = {
          headers: { ...headers, [FOR_CONSUL_HEADER]: "1" },
          signal,
          ...(body && { body }),
        };
        const message = await client.open(method, url, options);
        if (message.statusCode !== MISDIRECTED_STATUS) return toRouteResponse(message);
        message.resume();
        failure = `${client.endpoint.origin}: it runs Kvorum`;
        if (this.#clients[0] === client) this.rotate();
        if (!isReplayable) break;
      } catch (error) {
        if (!(error instanceof TransportError)) throw error;
        // The error's own message has the URL, whose path may contain a token.
        failure = `${client.endpoint.origin}: ${getErrorMessage(error.cause)}`;
        if (!signal.aborted && this.#clients[0] === client) this.rotate();
        const mayRepeat = method === "GET" || (error.cause instanceof DialError && isReplayable);
        if (signal.aborted || !mayRepeat)
          throw new KvorumError("timeout", `No response from Consul server ${failure}`);
      }
    }
    throw new KvorumError("unavailable", `No Consul server is reachable. The last was ${failure}`);
  }
}

export function toRouteResponse(message: IncomingMessage): RouteResponse {
  const { rawHeaders } = message;
  return {
    status: message.statusCode ?? 500,
    contentType: message.headers["content-type"] ?? "",
    headers: rawHeaders.filter((_, at) => RELAYED_HEADERS.test(rawHeaders[at - (at % 2)] ?? "")),
    body: { chunks: message },
    json: false,
  };
}
