import assert from "node:assert/strict";
import { existsSync, readdirSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { SEMAPHORE_FLAGS } from "../../../src/api/client/lock/semaphore.ts";
import { type Agent, type Client, loadConfig, startAgent } from "../../../src/index.ts";
import { asJsonObject } from "../../../src/lib/util/json.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { kvorum, type Outcome } from "./support.ts";

const MIB = 1024 * 1024;

/** Returns YAML with `count` keys. */
function generateKeys(folder: string, count: number, valueBytes: number): string {
  return Array.from(
    { length: count },
    (_, at) => `${folder}/${at}: ${"x".repeat(valueBytes)}\n`,
  ).join("");
}

describe("kv apply, import and restore [slow]", () => {
  let agent: Agent;
  let client: Client;
  let home = "";

  before(async () => {
    home = createTempDirectory("plans");
    const limits = { kv_prefix_quota_bytes: { "q/": MIB, "r/": MIB, "s/": MIB } };
    agent = await startAgent({ config: await loadConfig({ dev: true, settings: { limits } }) });
    client = agent.client();
  });
  after(async () => {
    await agent[Symbol.asyncDispose]();
    removeDirectory(home);
  });

  const run = (line: string, input = ""): Promise<Outcome> =>
    kvorum(["kv", ...line.split(" ")], {
      env: { CONSUL_HTTP_ADDR: agent.httpAddress, XDG_STATE_HOME: home },
      input,
    });

  async function print(line: string, input = ""): Promise<string> {
    const { code, out, err } = await run(line, input);
    assert.equal(code, 0, err);
    return out;
  }

  /** Makes a prefix match YAML, and returns its index. */
  async function apply(prefix: string, yaml: string): Promise<string> {
    await print(`apply -yes -prune ${prefix} -`, yaml);
    return (await client.kv.list(prefix)).index;
  }

  async function createEphemeralKey(key: string): Promise<string> {
    const body = '{"Behavior":"delete"}';
    const { ID } = asJsonObject(await client.json("PUT", "/v1/session/create", { body }));
    await client.kv.put(key, "held", { acquire: String(ID) });
    return String(ID);
  }

  it("reports drift, and prunes only on request and inside the folder", async () => {
    for (const key of ["app/extra", "apple"]) await client.kv.put(key, "x");
    assert.deepEqual(await run("apply -check app -", "a: 010"), {
      code: 2,
      out: '+ app/a "010"\n1 to create, 0 to update, 0 to delete\n',
      err: "",
    });
    await print("apply -yes app -", "a: 010");
    await print("apply -check app -", "a: 010");
    assert.equal((await run("apply -check -prune app -", "a: 010")).code, 2);
    await apply("app", "a: 010");
    assert.equal(await print("get -recurse app"), "app/a:010\napple:x\n");
  });

  it("reads a file with a byte order mark, in UTF-8 or UTF-16", async () => {
    await apply("bom/", "a: café");
    for (const encoding of ["utf8", "utf16le"] as const) {
      writeFileSync(join(home, "bom.yml"), "\ufeffa: café\r\n", encoding);
      await print(`apply -check bom/ @${home}/bom.yml`);
    }
  });

  it("keeps flags, lifetimes, locks and semaphores when it applies a file", async () => {
    await client.kv.put("m/a", "1", { flags: 7n, expiresAfter: "1h" });
    await client.kv.put("m/.lock", "{}", { flags: SEMAPHORE_FLAGS });
    await createEphemeralKey("m/leader");
    await apply("m/", "a: 2");
    assert.match(await print("get -detailed m/a"), /ExpiresAfter +1h.*Flags +7/s);
    assert.equal((await run("apply -yes m/ -", "leader: me")).code, 2);
    assert.equal(await print("get -recurse m/"), "m/.lock:{}\nm/a:2\nm/leader:held\n");
    assert.equal(await print("export -format=yaml m"), "a: 2\n");
  });

  it("prunes nothing if the export that it applies found no keys", async () => {
    await apply("prod/", "a: 1");
    for (const form of ["-format=yaml", "-format=json-tree", `-output-dir=${home}/none`]) {
      const { code, out, err } = await run(`export ${form} stagign/`);
      assert.deepEqual([code, out], [1, ""]);
      assert.match(err, /No keys to export under "stagign\/"/);
      assert.equal((await run("apply -yes -prune prod/ -", out)).code, 1);
    }
    assert.ok(!existsSync(`${home}/none`));
    assert.equal(await print("get prod/a"), "1\n");
    assert.equal(await print("export stagign/"), "[]\n");
  });

  it("applies nothing if a late value is too large", async () => {
    const { err } = await run("apply -yes big/ -", `a: 1\nz: ${"x".repeat(600_000)}`);
    assert.match(err, /kv_max_value_size.*big\/z/);
    assert.equal(await print("get -keys big/"), "");
  });

  it("copies a prefix through a folder, and never leaves the folder", async () => {
    const folder = join(home, "out");
    await apply("f/", 'a: "1\\r\\n"\nb: {c: !!binary /w==}');
    await print(`export -output-dir=${folder} f/`);
    assert.match((await run(`export -output-dir=${folder} f/`)).err, /not empty/);
    writeFileSync(join(folder, ".DS_Store"), "");
    await print(`apply -yes g/ ${folder}`);
    assert.equal(await print("export -format=yaml g/"), await print("export -format=yaml f/"));
    writeFileSync(`${folder}side`, "");
    symlinkSync(`${folder}side`, join(folder, "link"));
    assert.match((await run(`apply -yes g/ ${folder}`)).err, /leaves the folder/);
    await client.kv.put("f/../escaped", "");
    assert.match((await run(`export -output-dir=${folder}2 f/`)).err, /cannot be a file/);
    assert.ok(!existsSync(join(home, "escaped")));
  });

  it("restores neither a semaphore nor the key of an ended session", async () => {
    const session = await createEphemeralKey("e/member");
    const index = await apply("e/", "color: red");
    await client.json("PUT", `/v1/session/destroy/${session}`);
    await apply("e/", "color: rde");
    await client.kv.put("e/.lock", "{}", { flags: SEMAPHORE_FLAGS });
    assert.match((await run(`restore -yes -at=${index} e/`)).err, /e\/.lock\n.*e\/member\n/);
    assert.equal(await print("get -recurse e/"), "e/.lock:{}\ne/color:red\n");
  });

  it("restores one key without the keys that begin with its name", async () => {
    const index = await apply("k/", "db: 1\ndb_pool: 1");
    await apply("k/", "db: 2\ndb_pool: 2");
    for (let runs = 0; runs < 2; runs++) await print(`restore -yes -at=${index} k/db`);
    assert.equal(await print("get -recurse k/"), "k/db:1\nk/db_pool:2\n");
    for (const name of ["-recurse k/db", "k"])
      assert.match(await print(`restore -dry-run -at=${index} ${name}`), /~ k\/db_pool/);
  });

  it("writes 400 KiB in one transaction", async () => {
    await apply("t/", generateKeys("a", 100, 4_096));
    const { value } = await client.kv.list("t/");
    assert.equal(new Set(value.map(({ modifyIndex }) => modifyIndex)).size, 1);
  });

  it("fits a quota if the result does", async () => {
    const index = await apply("q/", generateKeys("a", 2_000, 150));
    await apply("q/", generateKeys("b", 2_000, 150));
    assert.match(await print(`restore -yes -at=${index} q/`), /Restored 4000 keys/);
  });

  it("imports the keys that shrink first if a quota is short", async () => {
    await apply("s/", generateKeys("z", 80, 10_000));
    const entries = ["a", "z"].flatMap((folder) =>
      Array.from({ length: 80 }, (_, at) => ({
        key: `s/${folder}/${at}`,
        value: folder === "a" ? btoa("x".repeat(10_000)) : "",
      })),
    );
    const lines = (await print("import -", JSON.stringify(entries))).trim().split("\n");
    assert.deepEqual(lines.sort(), entries.map(({ key }) => `Imported: ${key}`).sort());
  });

  it("imports over no lock, and names unknown fields", async () => {
    await createEphemeralKey("i/lock");
    await print("import -", await print("export i/"));
    const { code, err } = await run(
      "import -",
      '[{"key":"i/lock"},{"key":"i/a","value":"MQ==","ttl":1}]',
    );
    assert.equal(code, 2);
    assert.match(err, /unknown field "ttl".*Skipped.*i\/lock/s);
    assert.match((await run("import -", '[{"key":"i/a","val":"Mg=="}]')).err, /"val"/);
    assert.equal(await print("get -recurse i/"), "i/a:1\ni/lock:held\n");
  });

  it("finishes a restore whose history is gone, and keeps the writes made in between", async () => {
    const index = await apply("r/", generateKeys("a", 2_000, 150));
    await print("delete -recurse r/");
    await client.kv.put("r/filler", Buffer.alloc(500_000));
    const restore = `restore -yes -at=${index} r/a/`;
    assert.match((await run(restore)).err, /incomplete.*507/);
    const [folder = ""] = readdirSync(join(home, "kvorum"));
    assert.equal(statSync(join(home, "kvorum", folder, "plan")).mode & 0o777, 0o600);
    await print("delete r/filler");
    for (let at = 0; at < 36; at++) await client.kv.put("noise", Buffer.alloc(500_000, at));
    await assert.rejects(client.history.list("r/", index), { status: 409 });
    await client.kv.put("r/a/999", "newer");
    assert.match((await run(restore)).out, /Restored 1999 keys/);
    assert.equal(await print("get r/a/999"), "newer\n");
    assert.deepEqual(readdirSync(join(home, "kvorum")), []);
  });
});
