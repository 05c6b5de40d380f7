import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { Cluster } from "../../support/cluster.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { kvorum } from "../../unit/cli/support.ts";

describe("the health of services on two client agents", { timeout: 300_000 }, () => {
  const directory = createTempDirectory("service-health");
  const failingPaths = new Set<string>();
  const backend = createServer(({ url = "" }, response) =>
    response.writeHead(failingPaths.has(url) ? 500 : 200).end(),
  );
  let cluster: Cluster;
  let clients: readonly ServerProcess[] = [];

  const getUrl = (path: string): string =>
    `http://127.0.0.1:${(backend.address() as AddressInfo).port}/${path}`;
  const run = async (line: string, agent?: ServerProcess): Promise<string> => {
    const { address } = agent ?? (await cluster.leader());
    const { out, err } = await kvorum(line.split(" "), {
      env: { CONSUL_HTTP_ADDR: `${address}:8500` },
    });
    return out + err;
  };
  const waitFor = (line: string, pattern: RegExp): Promise<unknown> =>
    until(`${line} prints ${pattern}`, async () => pattern.test(await run(line)));
  const put = async ({ api }: ServerProcess, path: string, body: object): Promise<void> => {
    const response = await api.request("PUT", path, { body: JSON.stringify(body) });
    assert.equal(response.status, 200, String(response.body));
  };
  const register = async (Name: string, check: object): Promise<void> => {
    for (const client of clients) {
      const ID = `${Name}-${client.name}`;
      await put(client, "/v1/agent/service/register", {
        ID,
        Name,
        Port: 80,
        Check: { HTTP: getUrl(ID), ...check },
      });
    }
    await waitFor(`services ls ${Name}`, /:80 +passing\n.*:80 +passing/);
  };

  before(async () => {
    await once(backend.listen(0, "127.0.0.1"), "listening");
    cluster = await Cluster.form({ servers: 3 });
    const loopback = await freeLoopback();
    const config = {
      server: false,
      leave_on_terminate: false,
      retry_join: cluster.servers.map(({ address }) => address),
      enable_external_checks: true,
      check_reap_interval: "200ms",
      check_deregister_interval_min: "1s",
    };
    clients = ["c1", "c2"].map(
      (name, at) =>
        new ServerProcess({
          program: PROGRAM,
          name,
          address: `${loopback}.${at + 1}`,
          directory: join(directory, name),
          config,
        }),
    );
    for (const client of clients) client.start();
    for (const client of clients) await client.waitForHttp();
  });
  after(async () => {
    for (const client of clients) await client.kill();
    backend.close();
    await cluster[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  it("checks instances at once after their registration and after a restart", async () => {
    await register("web", { Interval: "24h" });
    failingPaths.add("/web-c2");
    for (const client of clients) {
      await client.stop();
      client.start();
      await client.waitForHttp();
    }
    await waitFor("services ls", /web-c1 .* passing\n.*web-c2 .* critical .*500/);
    assert.doesNotMatch(await run("services ls -node=c1"), /c2/);
    await waitFor("status", /WARNING +web: Health check failing .*1 of 2 ready/i);
  });

  it("reports expired services under a new leader, until they are dismissed", async () => {
    const check = { Interval: "1s", DeregisterCriticalServiceAfter: "1s" };
    await register("pay", check);
    for (const path of ["/pay-c1", "/pay-c2", "/db"]) failingPaths.add(path);
    const leader = await cluster.leader();
    await put(leader, "/v1/catalog/register", {
      Node: "external",
      Address: "127.0.0.1",
      NodeMeta: { "external-node": "true" },
      Service: { Service: "db" },
      Check: { Name: "db", ServiceID: "db", Definition: { HTTP: getUrl("db"), ...check } },
    });
    await waitFor("services ls db", /db: No instance left/);
    await waitFor("services ls pay", /pay: No instance left/);
    await leader.kill();
    await waitFor("status", /CRITICAL +pay: No instance left/i);
    const history = /\(pay-c1\) on c1: registered.*is critical.*500.*stayed critical/s;
    assert.match(await run("events -service=pay"), history);
    assert.match(await run("why pay"), /services dismiss pay.*500.*stayed critical/s);
    leader.start();
    await cluster.waitForVoters();
    assert.match(await run("services dismiss pay db", clients[0]), /Dismissed.*pay\nDismissed.*db/);
    assert.doesNotMatch(await run("status"), /No instance left/);
    assert.match(await run("services dismiss web"), /not recorded as lost/);
  });

  it("reports a service whose agents have left, unless it was deregistered", async () => {
    await register("old", { Interval: "24h" });
    for (const client of clients) {
      await run(`services deregister -id=old-${client.name}`, client);
      await run("leave", client);
    }
    await waitFor("status", /web: No instance left.*its node left/s);
    assert.doesNotMatch(await run("status"), /old:/);
  });
});
