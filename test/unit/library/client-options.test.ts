import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { createServer } from "node:https";
import { describe, it } from "node:test";
import { Client } from "../../../src/index.ts";
import { findClosedPort, listenOnFreePort } from "../../support/listening.ts";
import { SERVER_CERT, SERVER_KEY, TEST_CA_CERT } from "../../support/tls.ts";

type Helpers = Readonly<Record<string, (client: Client) => Promise<unknown>>>;

const READS: Helpers = {
  resolve: (client) => client.resolve("a"),
  mirror: (client) => client.mirror("a"),
  watch: (client) => client.watch({ type: "service", service: "a" }).next(),
  watchKey: (client) => client.watchKey("a").next(),
  mirrorSettings: (client) => client.mirrorSettings("a", String),
  watchPrefix: (client) => client.watchPrefix("a").next(),
  watchKeyChanges: (client) => client.watchKeyChanges("a").next(),
  watchServiceChanges: (client) => client.watchServiceChanges("a").next(),
  get: (client) => client.kv.get("a"),
  listPage: (client) => client.kv.listPage("a", { limit: 1 }),
  streamList: (client) => client.kv.streamList("a").next(),
  catalog: (client) => client.catalog.nodes(),
  health: (client) => client.health.service("a"),
  sessions: (client) => client.sessions.list(),
  status: (client) => client.status.peers(),
  workloads: (client) => client.workloads.tasks("a"),
  withToken: (client) => client.withToken("secret").resolve("a"),
};
const OTHERS: Helpers = {
  register: (client) => client.register({ Name: "a" }),
  lock: (client) => client.lock("a"),
  tryLock: (client) => client.tryLock("a"),
  watchLeader: (client) => client.watchLeader("a").next(),
  elect: (client) => client.elect("a"),
  update: (client) => client.update((keys) => keys.put("a", "")),
  transaction: (client) => client.transaction([{ verb: "delete", key: "a" }]),
  expiry: (client) => client.kv.expiry("a"),
  history: (client) => client.history.versions("a"),
  events: (client) => client.events.fire("a"),
};

describe("the options of a client [slow]", () => {
  for (const stale of [true, false])
    it(`reach every helper, with stale set to ${stale}`, async (t) => {
      const requests: IncomingMessage[] = [];
      const server = createServer({ cert: SERVER_CERT, key: SERVER_KEY }, (request, response) => {
        requests.push(request);
        response.writeHead(403).end();
      });
      t.after(() => server.closeAllConnections());
      const address = await listenOnFreePort(server);
      const tls = { authorities: [Buffer.from(TEST_CA_CERT)] };
      const options = { ssl: true, tls, token: "secret", auth: "a:b", datacenter: "dc2", stale };
      for (const [name, run] of Object.entries({ ...READS, ...OTHERS })) {
        // A registration belongs to the first agent.
        const first = name === "register" ? address : `127.0.0.1:${await findClosedPort()}`;
        using client = new Client({ ...options, address: first, fallbackAddresses: [address] });
        await assert.rejects(run(client), /403/, name);
        for (const { url = "", headers } of requests.splice(0)) {
          const query = new URLSearchParams(url.split("?")[1]);
          assert.deepEqual(
            [
              name,
              headers["x-consul-token"],
              headers.authorization,
              query.get("dc"),
              query.has("stale"),
            ],
            [name, "secret", "Basic YTpi", "dc2", stale && name in READS],
          );
        }
      }
    });
});
