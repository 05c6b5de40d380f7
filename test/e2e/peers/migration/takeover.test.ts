import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { createReadStream, renameSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { it } from "node:test";
import { exportConsulSnapshot } from "../../../../src/server/consul-snapshot/index.ts";
import { inNamespace, shell } from "../../../support/in-namespace.ts";
import { CONSUL, type Host, ROOT_TOKEN, Site } from "../../../support/migration/site.ts";
import { PROGRAM } from "../../../support/programs.ts";
import { until } from "../../../support/until.ts";
import { changeRandomly, readStore } from "./random-store.ts";

const SEED = Number(process.env["SEED"] ?? 1);
const ROUNDS = Number(process.env["ROUNDS"] ?? 2);
const GOSSIP_KEY = Buffer.alloc(32, 7).toString("base64");

async function restore(host: Host, archive: AsyncIterable<Uint8Array>): Promise<void> {
  const options = { body: await buffer(archive), timeoutMs: 60_000 };
  const { status, body } = await host.api.request("PUT", "/v1/snapshot", options);
  assert.equal(status, 200, String(body));
}

async function copyStore(from: Host, to: Host): Promise<void> {
  async function* download(): AsyncGenerator<Uint8Array> {
    yield (await from.api.request("GET", "/v1/snapshot")).body;
  }
  await restore(to, (await exportConsulSnapshot(download())).chunks);
}

async function readAgent(host: Host): Promise<unknown> {
  const { Config } = await host.get<{ Config: { NodeID: string } }>("agent/self");
  const rings = await host.get<{ Keys: object }[]>("operator/keyring");
  const headers = { "X-Consul-Token": "" };
  const checks = await host.get<Record<string, object>>("agent/checks");
  return {
    id: Config.NodeID,
    keys: rings.map(({ Keys }) => Keys),
    defaultToken: await host.api.json("GET", "/v1/acl/token/self", { headers }),
    services: await host.get("agent/services"),
    // Consul 1.8.7 lacks these two fields.
    checks: Object.values(checks).map((check) => ({ ...check, Interval: "", Timeout: "" })),
  };
}

async function register(host: Host, Name: string): Promise<void> {
  const service = { Name, Tags: ["a"], Meta: { b: "c" }, Address: host.ip, Port: 80 };
  await host.put("agent/service/register", { ...service, Check: { TTL: "1h", Notes: "note" } });
  await host.put(`agent/check/pass/service:${Name}?note=fine`);
  await host.put(`agent/service/maintenance/${Name}?enable=true&reason=drained`);
}

async function moveWithDowntime(site: Site): Promise<void> {
  const host = site.host("s1");
  await site.start();
  for (const name of ["kept", "removed"]) await register(host, name);
  await host.put("operator/autopilot/configuration", { MaxTrailingLogs: 7 });
  await host.put("agent/token/default", { Token: ROOT_TOKEN });
  await host.output(CONSUL, `keyring -install=${GOSSIP_KEY}`);
  // This check runs once and needs two successes, so only the catalog knows that it passes.
  const check = { Name: "rare", TCP: `${host.ip}:8500`, Interval: "500h", Status: "passing" };
  await host.put("agent/check/register", { ...check, SuccessBeforePassing: 2 });
  const create = () => host.put("session/create", { NodeChecks: ["serfHealth", "rare"] });
  const session = await until("a session", create);
  await host.put(`kv/lock?acquire=${session.ID}`);
  const report = await host.output(PROGRAM, `migrate check -consul-data-dir=${host.consulDataDir}`);
  assert.match(report, /quota of 16.0 MiB.*Expected pause: about \d+ s for 1 keys.*No problems/s);
  const [agent, lock] = [await readAgent(host), await host.get("kv/lock")];
  await host.output(CONSUL, "snapshot save saved.snap");
  await host.consul?.kill();
  const hashDirectory = (): string => shell(`tar -c -C ${host.consulDataDir} . | sha256sum`);
  const hash = hashDirectory();

  const snapshot = site.path("consul.snap");
  const config = { migration: { consul_data_dir: host.consulDataDir, snapshot } };
  const kvorum = host.startKvorum(config);
  await until("the leader misses the file", () => /Failed to load migration/.test(kvorum.log()));
  const resolver = new Resolver({ timeout: 30_000, tries: 1 });
  resolver.setServers([`${host.ip}:8600`]);
  const early = await until("HTTP is up", () => host.api.request("GET", "/v1/kv/lock?stale"));
  assert.match(`${early.status} ${early.body}`, /^50. .*not loaded migration.snapshot/);
  await assert.rejects(resolver.resolve4("kept.service.consul"), { code: "ESERVFAIL" });
  renameSync(site.path("saved.snap"), snapshot);
  await until(
    "the agent has synced",
    async () => {
      assert.deepEqual(await readAgent(host), agent);
      return true;
    },
    30_000,
    500,
  );
  assert.deepEqual(await host.get("kv/lock"), lock);

  await register(host, "added");
  await host.put("agent/service/deregister/removed");
  await host.put("agent/check/deregister/rare");
  await host.put("agent/service/maintenance/kept?enable=false");
  await host.put("agent/maintenance?enable=true");
  await host.put("kv/later", 1);
  const Template = { Type: "name_prefix_match", Regexp: "^t[(?<]\\(?<(?<x>.*)$" };
  const query = { Name: "t", Template, Service: { Service: "kept" } };
  await host.api.json("POST", "/v1/query", { body: JSON.stringify(query) });
  await host.put("agent/check/register", { Name: "udp", UDP: `${host.ip}:8600`, Interval: "500h" });
  const save = () => host.output(PROGRAM, "snapshot save -format=consul udp.snap");
  await until("the export lists the check", async () => /1 udp check/.test(await save()));
  await host.put("agent/check/deregister/udp");
  const changed = await readAgent(host);
  await assert.rejects(host.exportToConsul(), /Error exporting/);
  await kvorum.kill();
  host.startKvorum(config);
  await host.waitUntilServing();
  const saved = await host.output(PROGRAM, "snapshot save -format=consul back.snap");
  assert.doesNotMatch(saved, /only Kvorum has/);
  await host.kvorum?.kill();
  assert.equal(hashDirectory(), hash);

  shell(`chmod 755 ${site.directory}; chown -R nobody ${host.consulDataDir}`);
  await host.exportToConsul();
  assert.equal(shell(`find ${host.consulDataDir} ! -user nobody`), "");
  host.startConsul();
  await host.waitUntilServing();
  await host.output(CONSUL, "snapshot restore back.snap");
  assert.deepEqual(await readAgent(host), changed);
  assert.equal(await host.get("kv/later?raw"), 1);
  const [restored] = await host.get<[typeof query]>("query");
  assert.equal(restored.Template.Regexp, "^t[(?<]\\(?<(?P<x>.*)$");
}

async function exchangeStores(site: Site): Promise<void> {
  const [consul, kvorum] = [site.host("s1"), site.host("k1")];
  await site.start();
  // Another gossip key keeps the two clusters apart.
  kvorum.startKvorum({ encrypt: GOSSIP_KEY, retry_interval: "1h" });
  await kvorum.waitUntilServing();
  for (let turn = 0; turn < 2 * ROUNDS; turn++) {
    const [from, to] = turn % 2 === 0 ? [consul, kvorum] : [kvorum, consul];
    await changeRandomly(from, SEED + turn, 60);
    if (from === consul) await consul.output(PROGRAM, "migrate check -accept-loss=mesh");
    const expected = await readStore(from);
    await copyStore(from, to);
    assert.deepEqual(await readStore(to), expected);
  }
  const kinds = ["proxy-defaults", "service-resolver", "service-router", "service-splitter"];
  const samples = {
    "config-entries": kinds.map((kind) => `config/${kind}`),
    acl: ["acl/auth-method/jwt", "acl/binding-rules"],
    catalog: ["coordinate/node/ext1", "catalog/node/ext1", "config/service-defaults"],
  };
  for (const [name, paths] of Object.entries(samples)) {
    const file = new URL(`../../../fixtures/consul-snapshots/${name}.snap`, import.meta.url);
    const read = () => Promise.all(paths.map((path) => consul.get(path)));
    for (const host of [consul, kvorum]) await restore(host, createReadStream(file));
    const expected = await read();
    await copyStore(kvorum, consul);
    assert.deepEqual(await read(), expected);
  }
}

inNamespace("exchanges state with Consul", { file: import.meta.url, tools: [CONSUL] }, () => {
  it("takes over a stopped server's store and registrations, and returns them", async () => {
    await using site = new Site({ servers: 1, clients: 0, spares: 0 });
    await site.printLogsOnFailure(() => moveWithDowntime(site));
  });

  it(`copies random stores in both directions (SEED=${SEED})`, async () => {
    await using site = new Site({ servers: 1, clients: 0, spares: 1 });
    await site.printLogsOnFailure(() => exchangeStores(site));
  });
});
