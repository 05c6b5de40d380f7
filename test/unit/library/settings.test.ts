import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { z } from "zod";
import { Client } from "../../../src/index.ts";
import { findClosedPort } from "../../support/listening.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { agent, kvorum, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";

const LIMIT = z.object({ limit: z.coerce.number().max(100).default(1) });
const FOLDER = { document: false };
const connect = () => agent.client({ token: ROOT });

/** Both forms of settings. `encode` returns the key and the value that store a limit. */
const FORMS = [
  {
    form: "document",
    options: {},
    encode: (name: string, limit: number) => [name, JSON.stringify({ limit })] as const,
    missing: /no such key/,
    wayOut: /is a folder\. Pass "document: false"/,
  },
  {
    form: "folder",
    options: FOLDER,
    encode: (name: string, limit: number) => [`${name}/limit`, String(limit)] as const,
    missing: /the folder has no keys/,
    wayOut: /is a document\. Omit "document: false"/,
  },
];

/** Asserts that a start rejects. A mirror that starts is closed, so that the test process can end. */
function assertRefused(start: Promise<AsyncDisposable>, error: object): Promise<void> {
  return assert.rejects(async () => (await start)[Symbol.asyncDispose](), error);
}

function createCachePath(t: TestContext): string {
  const directory = createTempDirectory("settings");
  t.after(() => removeDirectory(directory));
  return join(directory, "copy");
}

describe("typed settings [slow]", () => {
  useAclAgent();

  for (const { form, options, encode, missing, wayOut } of FORMS) {
    it(`reject a start without the ${form}, although the schema has defaults`, async () => {
      using client = connect();
      const start = client.mirrorSettings("misspelled", LIMIT, options);
      await assertRefused(start, { code: "config", message: missing });
    });

    it(`outlast the deletion of the ${form}, also across a restart`, async (t) => {
      const name = `deleted-${form}`;
      const cacheFile = createCachePath(t);
      using client = connect();
      await client.kv.put(...encode(name, 2));
      await client.kv.put(`${name}-neighbor`, "x");
      const errors: string[] = [];
      const onError = ({ message }: Error) => errors.push(message);
      const start = () => client.mirrorSettings(name, LIMIT, { ...options, cacheFile, onError });
      {
        await using settings = await start();
        await client.kv.delete(encode(name, 2)[0]);
        await until("the deletion arrives", () => errors.length > 0 || settings.value.limit !== 2);
        assert.equal(settings.value.limit, 2);
        assert.match(String(settings.error), missing);
      }
      assert.doesNotMatch(readFileSync(cacheFile, "utf8"), /neighbor/);
      await using restarted = await start();
      assert.equal(restarted.value.limit, 2);
      assert.equal(errors.filter((message) => missing.test(message)).length, 2);
      await client.kv.put(...encode(name, 3));
      await until("the settings return", () => restarted.value.limit === 3);
      assert.equal(restarted.error, undefined);
    });

    it(`do not start from the empty copy that 0.8.0 saved of a deleted ${form}`, async (t) => {
      const cacheFile = createCachePath(t);
      const prefix = form === "folder" ? "emptied/" : "emptied";
      const header = { format: "kvorum-mirror-1", prefix, datacenter: "", index: "9", count: 0 };
      writeFileSync(cacheFile, `${JSON.stringify(header)}\n`);
      const start = (client: Client) =>
        client.mirrorSettings("emptied", LIMIT, { ...options, cacheFile });
      using client = connect();
      await assertRefused(start(client), missing);
      using offline = new Client({ address: `127.0.0.1:${await findClosedPort()}` });
      await assertRefused(start(offline), { name: "TransportError" });
    });

    it(`refuse the other form, instead of a ${form} or beside it`, async () => {
      const name = `other-${form}`;
      using client = connect();
      for (const other of FORMS)
        if (other.form !== form) await client.kv.put(...other.encode(name, 2));
      const start = () => client.mirrorSettings(name, LIMIT, options);
      await assertRefused(start(), { code: "config", message: wayOut });
      await client.kv.put(...encode(name, 3));
      await assertRefused(start(), { code: "config", message: /delete (one of|that key)/i });
    });

    it(`ignore locks and markers that share the name of a ${form}`, async () => {
      const name = `locked-${form}`;
      using client = connect();
      await client.kv.put(...encode(name, 2));
      await client.kv.put(`${name}/`, "");
      const lockKey = form === "folder" ? name : `${name}/.lock`;
      await using _lock = await client.elect(lockKey, { value: '{"host": "a"}' });
      await using settings = await client.mirrorSettings(name, LIMIT, options);
      assert.deepEqual(settings.value, { limit: 2 });
    });
  }

  for (const lists of ["json", "numbered", "brackets"] as const)
    it(`nest the keys of a folder, with ${lists} lists`, async () => {
      const hosts = [{ name: "1", weight: 0.5 }];
      const document = { db: { port: 5432, tls: false }, hosts };
      await kvorum(`kv apply -yes -lists=${lists} ${lists} -`, JSON.stringify(document));
      using client = connect();
      for (const key of ["/", "/db/", "-other"]) await client.kv.put(lists + key, "");
      await client.kv.put(lists, "no document");
      await using _lock = await client.lock(`${lists}/.lock`);
      const schema = z.looseObject({
        db: z.strictObject({ port: z.coerce.number(), tls: z.stringbool() }),
      });
      await using settings = await client.mirrorSettings(`/${lists}`, schema, { ...FOLDER, lists });
      // @ts-expect-error The inferred type is a number.
      settings.value.db.port satisfies string;
      assert.deepEqual(settings.value, {
        db: document.db,
        hosts: lists === "json" ? JSON.stringify(hosts) : [{ name: "1", weight: "0.5" }],
      });
    });

  it("give every value of a folder to any schema as text, or as bytes", async () => {
    const texts = ["8080", "1.10", "true", "null", "~", "", "[1]", '{"a":1}', '"a"', " 1\n"];
    const entries = [
      ...Object.entries(texts),
      ["__proto__", "a"],
      ["bytes", Buffer.of(255)],
    ] as const;
    using client = connect();
    for (const [name, value] of entries) await client.kv.put(`text/${name}`, value);
    for (const schema of [z.unknown(), (all: unknown) => all]) {
      await using settings = await client.mirrorSettings<unknown>("text/", schema, FOLDER);
      assert.deepEqual(settings.value, Object.fromEntries(entries));
    }
    const number = z.object({ 0: z.number() });
    await assertRefused(client.mirrorSettings("text/", number, FOLDER), /received string/);
  });

  it("give a schema with a fallback the stored text", async () => {
    await kvorum("kv apply -yes fallback -", "tls: true\nadmins: 42\ntimeout: 5");
    const schema = z.object({
      tls: z
        .stringbool()
        .catch(false)
        .transform((on) => (on ? "https" : "http")),
      admins: z
        .string()
        .transform((text) => text.split(","))
        .catch([]),
      timeout: z
        .string()
        .transform((text) => Number(text) * 1_000)
        .catch(30_000),
    });
    using client = connect();
    await using settings = await client.mirrorSettings("fallback", schema, FOLDER);
    assert.deepEqual(settings.value, { tls: "https", admins: ["42"], timeout: 5_000 });
  });

  it("reject a start that is invalid or denied", async () => {
    using client = connect();
    await client.kv.put("start/limit", "500");
    const invalid = { code: "config", message: /start\/limit: Too big/ };
    await assertRefused(client.mirrorSettings("start/", LIMIT, FOLDER), invalid);
    await assertRefused(
      client.mirrorSettings("start/", () => assert.fail("no"), FOLDER),
      /start\/: no/,
    );
    await assertRefused(client.mirrorSettings("start/", {} as never), /must be a function/);
    await assertRefused(
      agent.client().mirrorSettings("start/", LIMIT, FOLDER),
      /Missing permission/,
    );
  });

  it("stay valid through a bad value, also across a restart with a cache file", async (t) => {
    const cacheFile = createCachePath(t);
    using client = connect();
    await client.kv.put("bad/limit", "1");
    const calls: unknown[] = [];
    const start = () =>
      client.mirrorSettings("bad/", LIMIT, {
        ...FOLDER,
        cacheFile,
        onChange: ({ limit }) => calls.push(limit),
        onError: ({ code }) => calls.push(code),
      });
    {
      await using settings = await start();
      await client.kv.put("bad/limit", "2");
      await until("the value changes", () => settings.value.limit === 2);
      await client.kv.put("bad/limit", "two");
      await until("the value is refused", () => settings.error !== undefined);
      assert.equal(settings.value.limit, 2);
    }
    await using restarted = await start();
    assert.equal(restarted.value.limit, 2);
    await client.kv.put("bad/limit", "2");
    await until("the error ends", () => restarted.error === undefined);
    assert.deepEqual(calls, [2, "config", "config"]);
  });

  it("end with the newest value after a slow validation", async () => {
    using client = connect();
    await client.kv.put("slow/speed", "initial");
    const gate = new EventEmitter();
    const values: unknown[] = [];
    await using _settings = await client.mirrorSettings(
      "slow/",
      async ({ speed }) => {
        if (speed === "slow") await once(gate, "open");
        return speed;
      },
      { ...FOLDER, onChange: (value) => values.push(value) },
    );
    await client.kv.put("slow/speed", "slow");
    await until("the validation waits", () => gate.listenerCount("open"));
    await using witness = await client.mirror("slow/");
    await client.kv.put("slow/speed", "fast");
    await until("the write arrives", () => String(witness.get("slow/speed")?.value) === "fast");
    gate.emit("open");
    await until("both are validated", () => values.length === 2);
    assert.deepEqual(values, ["slow", "fast"]);
  });
});
