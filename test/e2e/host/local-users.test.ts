import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it } from "node:test";
import type { Machine } from "../../support/machine.ts";
import { cannotRun } from "../../support/missing.ts";
import { OrdinaryUser } from "../../support/ordinary-user.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { createSite, SOLE_SERVER, startAndWrite } from "../cluster/admission/site.ts";

const OTHER_USER = /the peer runs as uid 65534.*serf_lan_allowed_cidrs/;

const countMembers = async (machine: Machine) =>
  (await machine.run(["members"])).match(/alive/g)?.length;

describe("an agent of root without a key", { timeout: 300_000 }, () => {
  it("has no peer of another user until it names the loopback network", async (t) => {
    if (process.getuid?.() !== 0) return cannotRun(t, "root (agents of two users)");
    const { add } = await createSite(t);
    const server = add(SOLE_SERVER);
    await startAndWrite(server);
    await using user = new OrdinaryUser();
    await user.start();

    await assert.rejects(user.run(`kvorum join ${server.address}`), OTHER_USER);
    // Any local user can ask root's agent to open the connection instead.
    assert.match((await server.try(["join", user.address])).err, OTHER_USER);
    await server.try(["operator", "raft", "add-peer", `-address=${user.address}:8300`]);
    await user.run(`kvorum operator raft add-peer -address=${server.address}:8300 || true`);
    assert.equal(await countMembers(server), 1);
    assert.equal((await server.lines(["operator", "raft", "list-peers"])).length, 2);

    const rpcPort = `/dev/tcp/${server.address}/8300`;
    assert.match(await user.run(`bash -c 'cat < ${rpcPort}'`), OTHER_USER);

    await server.stop();
    server.settings["serf_lan_allowed_cidrs"] = ["127.0.0.0/8"];
    await startAndWrite(server);
    const clientAddress = user.address.replace(/\d+$/, "2");
    const flags = `-node=x -bind=${clientAddress} -client=${clientAddress} -data-dir=x`;
    const read = `kvorum kv get -http-addr=${clientAddress}:8500 started`;
    const script = `kvorum agent ${flags} -retry-join=${server.address} > x.log 2>&1 &
      trap "kill $!; wait" EXIT
      until ${read}; do sleep 0.2; done`;
    assert.equal(await user.run(script), "m1\n");
  });

  it("lends no rights to the clients of a reverse proxy that runs as its user", async (t) => {
    const { add } = await createSite(t);
    const server = add(SOLE_SERVER);
    await startAndWrite(server);
    let added = {};
    const proxy = createServer((incoming, response) => {
      const { method, url: path } = incoming;
      const headers = { ...incoming.headers, ...added };
      const target = { host: server.address, port: 8500, method, path, headers };
      const forwarded = request(target, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      );
      incoming.pipe(forwarded);
    }).listen(0, "127.0.0.1");
    t.after(() => proxy.close().closeAllConnections());
    await once(proxy, "listening");
    const address = `-http-addr=127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const listServices = () => server.try(["service", "ls", address]);
    await until("a direct caller may list services", async () => (await listServices()).code === 0);

    for (const header of ["Forwarded", "Via", "X-Forwarded-For", "X-Real-IP"]) {
      added = { [header]: "203.0.113.9" };
      assert.match((await listServices()).err, /comes through a proxy/, header);
      assert.equal(await server.run(["kv", "get", address, "started"]), "m1");
    }

    await server.stop();
    server.settings["http_config"] = { allow_admin_from: ["127.0.0.0/8"] };
    await server.start();
    await untilSucceeds("a listed proxy is admitted", () => server.run(["service", "ls", address]));
  });
});
