import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { after, describe, it } from "node:test";
import { inNamespace } from "../../../support/in-namespace.ts";
import { Guide, tolerateSlowRestarts, waitForWrite } from "../../../support/migration/guide.ts";
import { CONSUL, ROOT_TOKEN, Site } from "../../../support/migration/site.ts";
import { PROGRAM } from "../../../support/programs.ts";
import { sleep, until } from "../../../support/until.ts";

const CUTOVER = "migrate cutover -to=kvorum";

inNamespace(
  "relays to Consul and finishes a migration",
  { file: import.meta.url, tools: [CONSUL] },
  () => {
    describe("a migrating datacenter", () => {
      // Two of the three server addresses in the guide refuse connections here.
      const site = new Site({ servers: 1, clients: 1, spares: 3 });
      const guide = new Guide(site);
      const [server, client, spare] = [site.host("s1"), site.host("c1"), site.host("k1")];
      const resolver = new Resolver({ timeout: 5_000, tries: 1 });
      resolver.setServers([`${client.ip}:8600`]);
      let hasFailed = false;
      const step = (title: string, test: () => Promise<void>): void =>
        void it(title, async () => {
          assert.ok(!hasFailed, "An earlier step failed");
          hasFailed = true;
          await site.printLogsOnFailure(test);
          hasFailed = false;
        });
      const getStatus = async (method: string, path: string, token: string): Promise<number> =>
        (await client.api.request(method, `/v1/${path}`, { headers: { "X-Consul-Token": token } }))
          .status;
      after(() => site[Symbol.asyncDispose]());

      step("reports a wrong token while Consul is still running", async () => {
        tolerateSlowRestarts(site);
        server.configure("more", {
          verify_incoming_https: true,
          // This is the default since Consul 1.14.
          connect: { enabled: true },
          acl: { tokens: { default: ROOT_TOKEN } },
        });
        client.configure("more", { disable_remote_exec: false });
        await site.start();
        const kvorum = guide.startKvorum(client);
        await kvorum.exited;
        assert.match(kvorum.log(), /Permission denied. Check migration.consul_servers/);
        assert.match((await client.run(PROGRAM, CUTOVER)).stderr, /does not run Kvorum/);
      });

      step("reports a file that it cannot import while Consul is still running", async () => {
        const file = `${client.consulDataDir}/checks/${"a".repeat(64)}`;
        mkdirSync(`${client.consulDataDir}/checks`, { recursive: true });
        writeFileSync(
          file,
          JSON.stringify({ Check: { CheckID: "c" }, ChkType: { OSService: "cron" } }),
        );
        const kvorum = guide.startKvorum(client);
        await kvorum.exited;
        assert.match(kvorum.log(), /Cannot import Consul's file.*OSService/);
        assert.doesNotMatch(kvorum.log(), /Waiting for Consul/);
        rmSync(file);
      });

      step("refuses to relay with auto_encrypt", async () => {
        const migration = { consul_servers: [`${server.ip}:8500`] };
        const kvorum = client.startKvorum({ migration, auto_encrypt: { tls: true } });
        await kvorum.exited;
        assert.match(kvorum.log(), /consul_servers needs certificate files/);
      });

      step("gives each request only the permissions of its own token", async () => {
        const direct = await server.put("session/create");
        assert.match((await server.run(PROGRAM, "migrate check")).stdout, /Problem: Server "s1"/);
        await server.put(`session/destroy/${direct.ID}`);
        await guide.prepare();
        await guide.preload(client);
        await guide.swap(client);
        const { SecretID } = await client.put<{ SecretID: string }>("acl/token", {
          ServiceIdentities: [{ ServiceName: "web" }],
        });
        assert.equal(await getStatus("GET", "agent/service/web", SecretID), 200);
        for (const token of ["", "unknown", SecretID])
          for (const path of ["kv/probe", "agent/self"])
            assert.equal(await getStatus("GET", path, token), 403, path);
      });

      step("syncs services, and serves DNS, sessions, snapshots and exec from Consul", async () => {
        await client.put("agent/token/default", { Token: ROOT_TOKEN });
        await client.put("agent/service/register", {
          Name: "db",
          Address: "127.0.0.99",
          Tags: ["a"],
        });
        await client.api.json("POST", "/v1/query", {
          body: JSON.stringify({ Name: "q", Service: { Service: "db" } }),
        });
        await until("db is in DNS", () => resolver.resolve4("a.db.service.consul"));
        assert.deepEqual(await resolver.resolve4("q.query.consul"), ["127.0.0.99"]);
        assert.deepEqual(await resolver.resolve4("s1.node.consul"), [server.ip]);
        assert.deepEqual(await resolver.resolvePtr("99.0.0.127.in-addr.arpa"), [
          "db.service.dc1.consul",
        ]);
        for (const name of ["b.db.service", "x.query", "x.node", "db.service.dc9"])
          await assert.rejects(resolver.resolve4(`${name}.consul`), { code: "ENOTFOUND" });
        await client.put("agent/service/deregister/db");
        await until(
          "db is gone",
          async () => (await server.get<[]>("catalog/service/db")).length === 0,
        );

        const { ID } = await client.put("session/create");
        assert.equal((await server.get<[{ Node: string }]>(`session/info/${ID}`))[0].Node, "c1");
        assert.equal(
          await client.put(`kv/a%20%C3%BC?acquire=${ID}&flags=18446744073709551615`),
          true,
        );
        await client.output(CONSUL, "snapshot save relayed.snap");
        await client.output(CONSUL, "snapshot restore relayed.snap");
        const exec = () => client.output(CONSUL, "exec -node=c1 echo hello");
        await until("exec responds", async () => (await exec()).includes("c1: hello"));
        const { body } = await client.api.request("PUT", "/v1/expiry/kv/a?expires-after=1h");
        assert.match(String(body), /Consul is active/);
      });

      step("refuses a cutover without a management token, or with a direct writer", async () => {
        await guide.startServers();
        assert.match(
          (await spare.run(PROGRAM, `${CUTOVER} -token=${guide.token}`)).stderr,
          /ACL not found/,
        );
        let result: { readonly status: number; readonly stderr: string } | undefined;
        void spare.run(PROGRAM, CUTOVER).then((ended) => (result = ended));
        for (let count = 0; result === undefined; await sleep(100))
          await server.put("kv/direct", count++);
        assert.match(result.stderr, /Changed: key direct\n.*Consul is the active store/);
        assert.equal(result.status, 1);
      });

      step("refuses and accepts the same losses in the check and in the cutover", async () => {
        const body = JSON.stringify({ SourceName: "a", DestinationName: "b", Action: "deny" });
        const created = await server.api.json("POST", "/v1/connect/intentions", { body });
        for (const command of [
          "migrate check -max-pause=5m",
          `${CUTOVER} -dry-run -max-pause=5m`,
        ]) {
          const { status, stdout, stderr } = await spare.run(
            PROGRAM,
            `${command} -accept-loss=peering`,
          );
          assert.match(stdout + stderr, /Skipped 1 Intention .*\n.* -accept-loss=mesh\s/);
          assert.notEqual(status, 0);
          await spare.output(PROGRAM, `${command} -accept-loss=mesh`);
        }
        await server.api.json("DELETE", `/v1/connect/intentions/${(created as { ID: string }).ID}`);
      });

      step("releases a held write if the command or its agent is killed", async () => {
        for (const victim of ["command", "agent"]) {
          await guide.waitUntilReady();
          const countHolds = (): number =>
            client.kvorum?.log().split("Holding requests").length ?? 0;
          const holds = countHolds();
          const command = site.spawn("cutover", PROGRAM, CUTOVER.split(" "), spare.env);
          await until("the client holds requests", () => countHolds() > holds, undefined, 10);
          await (victim === "command" ? command : spare.kvorum)?.kill();
          assert.deepEqual(await resolver.resolve4("web.service.consul"), [client.ip]);
          await client.put(`kv/${victim}`, 1);
          assert.equal(await server.get(`kv/${victim}?raw`), 1);
        }
        guide.startKvorum(spare);
      });

      step("waits for the lock delays of released and of deleted keys", async () => {
        await guide.waitUntilReady();
        for (const Behavior of ["release", "delete"]) {
          const { ID } = await client.put("session/create", { Behavior, LockDelay: "60s" });
          await client.put(`kv/delayed/${Behavior}?acquire=${ID}`);
          await client.put(`session/destroy/${ID}`);
        }
        const command = site.spawn("cutover", PROGRAM, CUTOVER.split(" "), spare.env);
        await until("the trial copy ends", () => /Waiting|Expected/.test(command.log()));
        await command.kill();
        assert.match(command.log(), /lock delays to end: delayed.delete, delayed.release\n/);
        // A restore makes Consul forget its lock delays.
        await server.output(CONSUL, "snapshot save delayed.snap");
        await server.output(CONSUL, "snapshot restore delayed.snap");
      });

      step("moves a blocking query to Kvorum, and reports later writes to Consul", async () => {
        await guide.waitUntilReady();
        const [{ ModifyIndex }] = await client.get<[{ ModifyIndex: number }]>("kv/agent");
        const watch = client.get(`kv/agent?raw&index=${ModifyIndex}`);
        const policy = await client.put("acl/policy", { Name: "revoked" });
        const session = await client.put("session/create", { Behavior: "delete" });
        await client.put(`kv/ephemeral?acquire=${session.ID}`);
        await guide.cutOver(client, "kvorum");
        await spare.put("kv/new");
        await spare.put("kv/agent", 2);
        assert.equal(await watch, 2);
        await server.put("kv/late");
        await server.put(`session/destroy/${session.ID}`);
        for (const path of ["kv/direct", `acl/policy/${policy.ID}`])
          await server.api.json("DELETE", `/v1/${path}`);
        assert.match(
          await spare.output(PROGRAM, "migrate status"),
          /last cutover: key direct \(deleted\), key late, policy revoked \(deleted\)\n/,
        );
        const json = await spare.output(PROGRAM, "migrate status --format json");
        assert.equal(JSON.parse(json).Active, "Kvorum");
        const denied = await spare.run(PROGRAM, "migrate status -token=anonymous");
        assert.match(denied.stderr, /KVORUM_HTTP_TOKEN/);
      });

      step("does not take a Kvorum agent at a server's address for Consul", async () => {
        await guide.kill(server, "kill -TERM");
        const migration = { consul_servers: [`${server.ip}:8500`], token: guide.token };
        const role = { server: false, bootstrap_expect: 0, retry_join: [spare.ip] };
        const kvorum = server.startKvorum({
          ...role,
          migration: { ...migration, consul_data_dir: server.consulDataDir },
        });
        await waitForWrite(server);
        const { stderr } = await server.run(PROGRAM, "migrate cutover -to=consul -dry-run -force");
        assert.match(stderr, /No Consul server is reachable.*it runs Kvorum/);
        await kvorum.terminate();
      });

      step("keeps its locks while the agents restart without the migration settings", async () => {
        const check = { Name: "rare", TCP: `${client.ip}:8500`, Interval: "500h" };
        await client.put("agent/check/register", { ...check, Status: "passing" });
        const create = () => client.put("session/create", { NodeChecks: ["rare"] });
        const session = await until("a session", create);
        const lock = await client.get("kv/a%20%C3%BC");
        await guide.run(spare, "kvorum force-leave", server.name);
        for (const host of [...site.spares, client]) {
          await (host === client ? host.kvorum?.kill() : host.kvorum?.terminate());
          const migration = host === client ? { consul_data_dir: host.consulDataDir } : {};
          host.startKvorum({ migration, retry_join: site.spares.map(({ ip }) => ip) });
          await waitForWrite(host);
          await waitForWrite(client);
        }
        await guide.run(client, "kvorum kv delete");
        assert.deepEqual(await client.get("kv/a%20%C3%BC"), lock);

        // A client that has kept its settings must survive a restart without the token.
        const { AccessorID } = await client.get<{ AccessorID: string }>(
          `acl/token/self?token=${guide.token}`,
        );
        await client.api.json("DELETE", `/v1/acl/token/${AccessorID}`);
        await client.kvorum?.kill();
        guide.startKvorum(client);
        await waitForWrite(client);
        await client.put(`session/renew/${session.ID}`);
        const peers = await client.get<string[]>("status/peers");
        assert.deepEqual(
          peers.sort(),
          site.spares.map(({ ip }) => `${ip}:8300`),
        );
      });

      step("does not advertise a retired Consul server that starts again", async () => {
        server.configure("rejoin", { retry_join: [spare.ip] });
        guide.startConsul(server);
        await until("the server is in the catalog", async () => {
          const checks = await spare.get<{ Status: string }[]>("health/node/s1");
          return checks[0]?.Status === "passing";
        });
        const instances = await spare.get<{ Node: string }[]>("catalog/service/consul");
        assert.ok(instances.length > 0 && instances.every(({ Node }) => Node !== server.name));
      });
    });
  },
);
