import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { gunzipSync } from "node:zlib";
import type { Machine } from "../../../support/machine.ts";
import { until, untilSucceeds } from "../../../support/until.ts";
import { createSite, DENYING_ACLS, generateKey, SOLE_SERVER, startAndWrite } from "./site.ts";

const WRITES_ALL = 'key_prefix "" { policy = "write" }';
const READS_ALL = 'key_prefix "" { policy = "read" }';

async function createToken(server: Machine, name: string, rules?: string) {
  if (rules !== undefined)
    await server.run(["acl", "policy", "create", `-name=${name}`, `-rules=${rules}`]);
  const created = await server.run([
    "acl",
    "token",
    "create",
    `-policy-name=${name}`,
    "-format=json",
  ]);
  const { AccessorID: id, SecretID: secret } = JSON.parse(created);
  const request = (method: string, path: string): Promise<Response> =>
    fetch(`http://${server.address}:8500/v1/${path}`, {
      method,
      headers: { "X-Consul-Token": secret },
    });
  return { id, secret, request, mayWrite: async () => (await request("PUT", "kv/probe")).ok };
}

const listSavedStates = ({ dataDir }: Machine): string[] =>
  readdirSync(dataDir).filter((name) => name.startsWith("before-restore-"));

const parseUndoCommand = (notes: string): string[] =>
  /run on m1: kvorum (.*)/.exec(notes)?.[1]?.split(" ") ?? assert.fail(notes);

describe("a restore", { timeout: 180_000 }, () => {
  it("leaves every acknowledged write in the store or in the saved state", async (t) => {
    const { add, directory } = await createSite(t);
    const server = add(SOLE_SERVER);
    await startAndWrite(server);
    const file = join(directory, "old.snap");
    await server.run(["snapshot", "save", file]);
    const url = `http://${server.address}:8500/v1/kv/loop/`;
    const written: string[] = [];
    let isRestored = false;
    const writers = ["a", "b", "c", "d"].map(async (writer) => {
      for (let count = 0; !isRestored; count++) {
        const response = await fetch(`${url}${writer}${count}`, { method: "PUT", body: "1" });
        assert.equal(await response.text(), "true");
        written.push(`loop/${writer}${count}`);
      }
    });
    const { err } = await server.try(["snapshot", "restore", file]);
    isRestored = true;
    await Promise.all(writers);

    const saved = `-snapshot=${parseUndoCommand(err).at(-1)}`;
    await server.run(["kv", "restore", "-add-only", "-yes", saved, "loop/"]);
    assert.deepEqual(await (await fetch(`${url}?keys`)).json(), written.sort());
  });

  it("grants nothing, keeps newer tokens, and can be undone", async (t) => {
    const { add, directory } = await createSite(t);
    const server = add({ ...SOLE_SERVER, ...DENYING_ACLS });
    await startAndWrite(server);
    const deleted = await createToken(server, "deleted", WRITES_ALL);
    const narrowed = await createToken(server, "narrowed", WRITES_ALL);
    const demoted = await createToken(server, "global-management");
    const file = join(directory, "old.snap");
    await server.run(["snapshot", "save", file]);
    await server.run(["acl", "token", "delete", `-id=${deleted.id}`]);
    await server.run(["acl", "policy", "update", "-name=narrowed", `-rules=${READS_ALL}`]);
    await server.run(["acl", "token", "update", `-id=${demoted.id}`, "-policy-name=narrowed"]);
    const newer = await createToken(server, "newer", WRITES_ALL);
    const operator = await createToken(server, "global-management");
    await server.run(["kv", "put", "later", "kept"]);
    const listWriters = () =>
      Promise.all([deleted, narrowed, demoted, newer].map((each) => each.mayWrite()));
    server.token = operator.secret;

    const { out, err } = await server.try(["snapshot", "restore", file]);
    assert.equal(out, "Restored snapshot\n");
    assert.deepEqual(await listWriters(), [false, false, false, true]);
    assert.equal((await server.try(["kv", "get", "later"])).code, 1);

    // A second wrong restore does not replace the copy of the real state.
    await server.run(["snapshot", "restore", file]);
    await server.run(parseUndoCommand(err));
    assert.equal(await server.run(["kv", "get", "later"]), "kept");

    const revival = await server.try(["snapshot", "restore", "-restore-acls", file]);
    assert.deepEqual(await listWriters(), [true, true, true, false]);
    assert.match(await server.run(["acl", "token", "list"]), new RegExp(operator.id));
    await server.run(parseUndoCommand(revival.err));
    assert.deepEqual(await listWriters(), [false, false, false, true]);
    assert.equal(listSavedStates(server).length, 4);

    // A new cluster gets the snapshot's ACLs once, and then has a past of its own.
    const rebuilt = add({ ...SOLE_SERVER, ...DENYING_ACLS });
    await startAndWrite(rebuilt);
    await rebuilt.run(["snapshot", "restore", file]);
    await rebuilt.run(["acl", "token", "delete", `-id=${deleted.id}`]);
    await rebuilt.run(["snapshot", "restore", file]);
    const tokens = await rebuilt.run(["acl", "token", "list"]);
    assert.deepEqual(
      [deleted, narrowed].map(({ id }) => tokens.includes(id)),
      [false, true],
    );
  });

  it("gives a cluster its own tokens back after another's snapshot, in either format", async (t) => {
    const { add, directory } = await createSite(t);
    const [production, staging] = [
      add({ ...SOLE_SERVER, ...DENYING_ACLS }),
      add({ ...SOLE_SERVER, ...DENYING_ACLS }),
    ];
    await startAndWrite(production);
    await startAndWrite(staging);
    const own = await createToken(production, "own", WRITES_ALL);
    const foreign = await createToken(staging, "foreign", WRITES_ALL);
    production.token = (await createToken(production, "global-management")).secret;
    const listKnown = async () => {
      const tokens = await production.run(["acl", "token", "list"]);
      return [own, foreign].map(({ id }) => tokens.includes(id));
    };
    const [ownFile, foreignFile] = [join(directory, "own.snap"), join(directory, "foreign.snap")];
    for (const format of [[], ["-format=consul"]]) {
      await production.run(["snapshot", "save", ...format, ownFile]);
      await staging.run(["snapshot", "save", ...format, foreignFile]);
      await production.run(["snapshot", "restore", foreignFile]);
      assert.deepEqual(await listKnown(), [false, true]);
      await production.run(["snapshot", "restore", ownFile]);
      assert.deepEqual(await listKnown(), [true, false]);
    }
    await production.run(["acl", "token", "delete", `-id=${own.id}`]);
    await production.run(["snapshot", "restore", ownFile]);
    assert.deepEqual(await listKnown(), [false, false]);
  });

  it("of a snapshot without ACLs keeps its caller, and allows no bootstrap", async (t) => {
    const { add, directory } = await createSite(t);
    const open = add(SOLE_SERVER);
    const secured = add({ ...SOLE_SERVER, acl: { enabled: true, default_policy: "deny" } });
    const file = join(directory, "open.snap");
    await startAndWrite(open);
    await open.run(["snapshot", "save", file]);
    secured.token = "";
    await secured.start();
    const created = await untilSucceeds("it is bootstrapped", () =>
      secured.run(["acl", "bootstrap", "-format=json"]),
    );
    secured.token = JSON.parse(created).SecretID;

    await secured.run(["snapshot", "restore", file]);
    assert.equal(await secured.run(["kv", "get", "started"]), "m1");
    secured.token = "";
    assert.match((await secured.try(["acl", "bootstrap"])).err, /no longer allowed/);
  });
});

describe("the past values of a key", { timeout: 120_000 }, () => {
  it("are shown only to a token that may write it", async (t) => {
    const { add } = await createSite(t);
    const server = add({ ...SOLE_SERVER, ...DENYING_ACLS });
    await startAndWrite(server);
    const secret = Buffer.from("hunter2!!").toString("base64");
    await server.run(["kv", "put", "db/password", "hunter2!!"]);
    const before = await (await createToken(server, "writer", WRITES_ALL)).request(
      "GET",
      "kv/db/password",
    );
    const index = before.headers.get("x-consul-index");
    await server.run(["kv", "put", "db/password", "current"]);
    const [writer, reader] = [
      await createToken(server, "writer"),
      await createToken(server, "reader", READS_ALL),
    ];
    for (const path of [
      "kv-history/versions/db/password",
      "kv-history/versions/db/?recurse",
      `kv-history/entries/db/password?at=${index}`,
      `kv-history/entries/db/?recurse&at=${index}`,
      "agent/journal?values&key=db/password",
    ]) {
      const reveals = async ({ request }: typeof reader) =>
        new RegExp(`${secret}|hunter2`).test(await (await request("GET", path)).text());
      assert.deepEqual([await reveals(writer), await reveals(reader)], [true, false], path);
    }

    await server.stop();
    server.settings["http_config"] = { block_endpoints: ["/v1/kv"] };
    await server.start();
    for (const path of ["agent/journal?values&key=db/password", "internal/ui/list/keys"])
      assert.equal((await writer.request("GET", path)).status, 403, path);
  });
});

describe("the snapshot of an encrypted store", { timeout: 180_000 }, () => {
  it("is encrypted with its key, unless -plain is given", async (t) => {
    const { add, directory } = await createSite(t);
    const inDirectory = (name: string): string => join(directory, name);
    const [keyFile, file, plainFile] = [
      inDirectory("key"),
      inDirectory("a.snap"),
      inDirectory("b.snap"),
    ];
    const firstKey = generateKey();
    writeFileSync(keyFile, firstKey, { mode: 0o600 });
    const server = add({ ...SOLE_SERVER, data_key_file: keyFile });
    const client = add({ retry_join: [server.address] });
    for (const machine of [server, client]) await startAndWrite(machine);
    await client.run(["kv", "put", "password", "hunter2"]);

    await client.run(["snapshot", "save", file]);
    assert.throws(() => gunzipSync(readFileSync(file)));
    await client.run(["snapshot", "save", "-plain", plainFile]);
    assert.ok(gunzipSync(readFileSync(plainFile)).includes("hunter2"));
    assert.match((await client.try(["snapshot", "save", "-format=consul", file])).err, /-plain/);

    await client.run(["kv", "put", "password", "changed"]);
    await client.run(["snapshot", "restore", file]);
    assert.equal(await client.run(["kv", "get", "password"]), "hunter2");

    const other = add(SOLE_SERVER);
    await startAndWrite(other);
    assert.match((await other.try(["snapshot", "restore", file])).err, /encrypted.*-key-file/);
    await other.run(["snapshot", "restore", `-key-file=${keyFile}`, file]);
    assert.equal(await other.run(["kv", "get", "password"]), "hunter2");

    // The copy that the restore has saved follows a change of the key.
    const saved = join(server.dataDir, listSavedStates(server)[0] ?? "");
    const oldKeyFile = inDirectory("old-key");
    writeFileSync(oldKeyFile, firstKey, { mode: 0o600 });
    writeFileSync(keyFile, generateKey());
    await server.run(["reload"]);
    await untilSucceeds("the new key opens the saved state", () =>
      server.run(["snapshot", "inspect", `-key-file=${keyFile}`, saved]),
    );
    assert.equal(
      (await server.try(["snapshot", "inspect", `-key-file=${oldKeyFile}`, saved])).code,
      1,
    );
  });
});

describe("the removal of a manager", { timeout: 300_000 }, () => {
  it("replaces the CA, the join tokens and the gossip key", async (t) => {
    const { add } = await createSite(t);
    const [manager, removed, absent] = [add(), add(), add()];
    await Promise.all([manager, removed, absent].map((machine) => machine.start()));
    await manager.init();
    await removed.join(manager, "manager");
    await absent.join(manager, "worker");
    const readCredentials = async (): Promise<string[]> => [
      await manager.run(["swarm", "ca"]),
      await manager.run(["swarm", "join-token", "-q", "manager"]),
      readFileSync(join(manager.dataDir, "serf", "local.keyring"), "utf8"),
    ];
    const [ca, joinToken, keyring = ""] = await readCredentials();
    const [key] = JSON.parse(keyring);
    await untilSucceeds("the manager is demoted", () => manager.run(["node", "demote", "m2"]));
    await untilSucceeds("the node is removed", () => manager.run(["node", "rm", "--force", "m2"]));
    await Promise.all([removed.kill(), absent.kill()]);

    const [newCa, newJoinToken] = await readCredentials();
    assert.ok(newCa !== ca && newJoinToken !== joinToken);
    await until(
      "the gossip key is replaced",
      async () => !(await readCredentials())[2]?.includes(key),
      120_000,
    );
    await startAndWrite(absent);
    await until("the worker is back", async () =>
      /m3\s+Ready/.test(await manager.run(["node", "ls"])),
    );
  });
});
