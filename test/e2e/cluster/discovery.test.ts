import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { after, before, describe, it } from "node:test";
import { Client } from "../../../src/index.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { Cluster } from "../../support/cluster.ts";
import { queryDns } from "../../support/dns/client.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { kvorum } from "../../unit/cli/support.ts";

describe("an external service", { timeout: 200_000 }, () => {
  const directory = createTempDirectory("discovery");
  const database = createServer((socket) => socket.destroy());
  let cluster: Cluster;
  let server: ServerProcess;
  let client: ServerProcess;
  let port = 0;

  const run = (line: string, { address } = client) =>
    kvorum(line.split(" "), { env: { CONSUL_HTTP_ADDR: `${address}:8500` } });
  const resolve = async (name: string) =>
    (
      await queryDns(
        { server: client.address, port: 8600, text: `A ${name}.service.consul` },
        20_000,
      )
    )?.answer;

  before(async () => {
    await once(database.listen(0, "127.0.0.1"), "listening");
    port = (database.address() as AddressInfo).port;
    cluster = await Cluster.form({ servers: 1 });
    server = await cluster.leader();
    const address = `${await freeLoopback()}.1`;
    client = new ServerProcess({
      program: PROGRAM,
      name: "c1",
      address,
      directory,
      config: { server: false },
    });
  });
  after(async () => {
    database.close();
    await client.kill();
    await cluster[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  it("is unchecked until an enabled agent joins, and then enters DNS", async () => {
    const register = "catalog register -name=db -address=127.0.0.1 -interval=1s";
    assert.match((await run(register, server)).err, /needs a name, an address and a port/);
    assert.match(
      (await run(`${register} -port=${port}`, server)).out,
      /db on node external-127-0-0-1/,
    );
    assert.match((await run("status", server)).out, /enable_external_checks.*1 unchecked/s);
    assert.match((await run("why db", server)).out, /No agent runs this check/);
    client.start([`-retry-join=${server.address}`, "-enable-external-checks"]);
    await client.waitForHttp();
    await until("db is in DNS", async () => (await resolve("db"))?.length === 1);
    await until("all are ready", async () => (await run("status")).out.includes("3 ready"));
  });

  it("leaves DNS when its port closes, and status and why give the reason", async () => {
    database.close();
    await until("db has left DNS", async () => (await resolve("db"))?.length === 0);
    assert.match((await run("status")).out, /db: Health check failing.*connection refused/s);
    assert.match((await run("why db")).out, /0 of 1 passing.*not in DNS.*connection refused/s);
    await run("catalog deregister -node=external-127-0-0-1 -id=db");
    assert.match((await run("why db", server)).out, /no instance in the catalog/);
  });

  it("stays in the client's DNS while the server is frozen, and after it is killed", async () => {
    using library = new Client({ address: `${client.address}:8500` });
    const Check = { HTTP: `http://${client.address}:8500/v1/agent/members`, Interval: "1s" };
    await library.catalog.registerExternal({
      Name: "api",
      Address: client.address,
      Port: 8500,
      Check,
    });
    await until("api is in DNS", async () => (await resolve("api"))?.length === 1);
    const lastAnswer = [`api.service.consul 5 IN A ${client.address}`];
    server.freeze();
    await until("DNS repeats its answer", async () => `${await resolve("api")}` === lastAnswer[0]);
    await server.kill();
    assert.deepEqual(await resolve("api"), lastAnswer);
  });
});
