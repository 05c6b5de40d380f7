// The light, steady traffic of an ordinary day. `report.ts` describes it for the benchmark page.
import assert from "node:assert/strict";
import { randomBytes, randomInt } from "node:crypto";
import { Api, type ApiResponse } from "../../../test/support/api.ts";
import { encodeTestQuery, exchangeUdp } from "../../../test/support/dns/client.ts";
import type { ServerProcess } from "../../../test/support/server-process.ts";
import { sleep } from "../../../test/support/until.ts";
import type { Site } from "./site.ts";

/** The counts for each client agent. There are as many keys as services. */
export const COUNTS = { services: 30, watchesOfEachKind: 20, sessions: 5 } as const;
export const INTERVALS_MS = {
  check: 10_000,
  get: 200,
  dns: 100,
  put: 1_000,
  registration: 5_000,
  renewal: 7_000,
  scrape: 15_000,
} as const;
export const VALUE_BYTES = 200;

const DNS_PORT = 8600;
/** Longer than an agent's default wait of five minutes plus jitter, so it suits watches too. */
const REQUEST_TIMEOUT_MS = 600_000;

export type TimedRequest = "Get" | "Put" | "DNS query";

/** The applications that use one site. */
export class Applications {
  readonly #site: Site;
  readonly #checkUrl: string;
  readonly #onLatency: (request: TimedRequest, ms: number) => void;
  readonly #sessions: { readonly client: ServerProcess; readonly id: string }[] = [];

  constructor(
    site: Site,
    checkUrl: string,
    onLatency: (request: TimedRequest, ms: number) => void,
  ) {
    this.#site = site;
    this.#checkUrl = checkUrl;
    this.#onLatency = onLatency;
  }

  /** Creates the keys, services and sessions. */
  async prepare(): Promise<void> {
    for (const client of this.#site.clients) {
      for (let at = 0; at < COUNTS.services; at++) {
        await client.api.put(formatKey(at), createValue());
        await this.#register(client, at);
      }
      for (let at = 0; at < COUNTS.sessions; at++) {
        const { body } = await send(client, "PUT", "/v1/session/create", '{"TTL":"60s"}');
        this.#sessions.push({ client, id: JSON.parse(body.toString()).ID });
      }
    }
  }

  /** Sends requests until one fails, and then rejects. Stopping the agents therefore ends it. */
  run(): Promise<never> {
    const { servers, clients } = this.#site;
    const scrapes = [...servers, ...clients].map((agent) =>
      repeat(INTERVALS_MS.scrape, () => send(agent, "GET", "/v1/agent/metrics?format=prometheus")),
    );
    const renewals = this.#sessions.map(({ client, id }) =>
      repeat(INTERVALS_MS.renewal, () => send(client, "PUT", `/v1/session/renew/${id}`)),
    );
    return Promise.race([...scrapes, ...renewals, ...clients.map((client) => this.#use(client))]);
  }

  #use(client: ServerProcess): Promise<never> {
    const pick = (): number => randomInt(COUNTS.services);
    const pickPath = (): string => `/v1/kv/${formatKey(pick())}`;
    const watches = Array.from({ length: COUNTS.watchesOfEachKind }, (_, at) => [
      watch(client, `/v1/kv/app/${at}/?recurse`),
      watch(client, `/v1/health/service/s${at}?passing`),
    ]);
    return Promise.race([
      ...watches.flat(),
      this.#time("Get", INTERVALS_MS.get, () => send(client, "GET", pickPath())),
      this.#time("Put", INTERVALS_MS.put, () => send(client, "PUT", pickPath(), createValue())),
      this.#time("DNS query", INTERVALS_MS.dns, () => lookUp(client, `s${pick()}`)),
      repeat(INTERVALS_MS.registration, () => this.#register(client, pick())),
    ]);
  }

  #time(request: TimedRequest, intervalMs: number, action: () => Promise<unknown>): Promise<never> {
    return repeat(intervalMs, async () => {
      const startedAt = performance.now();
      await action();
      this.#onLatency(request, performance.now() - startedAt);
    });
  }

  /** Registers a service on a new port, so that each registration wakes its watches. */
  async #register(client: ServerProcess, at: number): Promise<void> {
    const Check = { HTTP: this.#checkUrl, Interval: `${INTERVALS_MS.check}ms`, Status: "passing" };
    const service = { Name: `s${at}`, Port: randomInt(1, 2 ** 16), Check };
    await send(client, "PUT", "/v1/agent/service/register", JSON.stringify(service));
  }
}

function formatKey(at: number): string {
  return `app/${at}/config`;
}

function createValue(): string {
  return randomBytes(VALUE_BYTES / 2).toString("hex");
}

/** Repeats an action at an interval. It starts at a random offset, so that loops do not align. */
async function repeat(intervalMs: number, action: () => Promise<unknown>): Promise<never> {
  await sleep(randomInt(intervalMs));
  for (;;) await Promise.all([sleep(intervalMs), action()]);
}

async function watch(client: ServerProcess, path: string): Promise<never> {
  for (let index = "1"; ; ) {
    const { headers } = await send(client, "GET", `${path}&index=${index}`);
    index = String(headers["x-consul-index"]);
  }
}

async function lookUp({ name, address }: ServerProcess, service: string): Promise<void> {
  const query = encodeTestQuery(`A ${service}.service.consul`);
  const response = await exchangeUdp(address, DNS_PORT, query);
  assert(response !== undefined, `${name} did not respond to a DNS query`);
}

/** Sends a request on a new connection. Rejects unless the status is 200. */
async function send(
  { name, address }: ServerProcess,
  method: string,
  path: string,
  body = "",
): Promise<ApiResponse> {
  const options = { body, headers: { Connection: "close" }, timeoutMs: REQUEST_TIMEOUT_MS };
  const response = await new Api(address).request(method, path, options);
  if (response.status !== 200)
    throw new Error(`${method} ${path} on ${name}: ${response.status} ${response.body}`);
  return response;
}
