import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { join } from "node:path";
import { describe, it } from "node:test";
import { z } from "zod";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { agent, kvorum, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";

const LIMIT = z.object({ limit: z.number().max(100).default(1) });
const connect = () => agent.client({ token: ROOT });

describe("typed settings [slow]", () => {
  useAclAgent();

  for (const lists of ["json", "numbered", "brackets"] as const)
    it(`equal the applied document, with ${lists} lists`, async () => {
      const document = {
        db: { port: 5432, password: "12345", tls: false, pool: null },
        hosts: [{ name: "1", weight: 0.5 }],
        pattern: "[1]",
      };
      const schema = z.strictObject({
        db: z.strictObject({
          port: z.int(),
          password: z.string(),
          tls: z.boolean(),
          pool: z.int().nullable(),
        }),
        hosts: z.array(z.object({ name: z.string(), weight: z.number() })),
        pattern: z.string(),
      });
      await kvorum(`kv apply -yes -lists=${lists} ${lists} -`, JSON.stringify(document));
      using client = connect();
      for (const key of ["/", "/db/", "-other"]) await client.kv.put(lists + key, "");
      await using _lock = await client.lock(`${lists}/.lock`);
      await using settings = await client.mirrorSettings(`/${lists}`, schema, { lists });
      // @ts-expect-error The inferred type is a number.
      settings.value.db.port satisfies string;
      assert.deepEqual(settings.value, document);
    });

  it("reach a function as text, lists and bytes", async () => {
    await kvorum("kv apply -yes text -", "a: 1.10\nb: [x, 1]\nc: !!binary /w==\n__proto__/d: e");
    await using settings = await connect().mirrorSettings("text/", (all) => Object.entries(all));
    assert.deepEqual(settings.value.sort(), [
      ["__proto__", { d: "e" }],
      ["a", "1.10"],
      ["b", ["x", 1]],
      ["c", Buffer.of(255)],
    ]);
  });

  const SPELLINGS: readonly (readonly [string, z.ZodType, unknown])[] = [
    ["[1234567890123456789]", z.array(z.coerce.bigint()), [1234567890123456789n]],
    ["[1.10, 'a\"1.0']", z.array(z.coerce.string()), ["1.10", 'a"1.0']],
    ["[1.10, 1e21, .5, ~]", z.array(z.number().nullable()), [1.1, 1e21, 0.5, null]],
    ["[{pin: 1234}]", z.array(z.object({ pin: z.string() })), [{ pin: "1234" }]],
    ["[null, 'null']", z.array(z.string().nullable()), [null, "null"]],
    ["null", z.string().nullable(), null],
    ["'null'", z.string(), "null"],
    ["~", z.number().nullable(), null],
    ["", z.number().nullable(), null],
    ["''", z.string().nullable(), ""],
    [".5", z.number(), 0.5],
    ["0x1F", z.number(), 31],
    ["false", z.union([z.boolean(), z.string()]), false],
    ["false", z.coerce.boolean(), false],
    ["50", z.number().catch(5), 50],
    ["true", z.stringbool().catch(false), true],
    ["0", z.stringbool().catch(true), false],
    ["8080", z.string().catch("none"), "8080"],
    ["false", z.union([z.boolean(), z.string()]).transform((on) => (on ? "on" : "off")), "off"],
    [
      "{on: true, port: 1, wait: 2}",
      z.object({
        on: z.stringbool().catch(false),
        port: z.number().catch(80),
        wait: z.number().transform((seconds) => seconds * 1_000),
      }),
      { on: true, port: 1, wait: 2_000 },
    ],
    ["{max: 3}", z.union([z.literal(false), z.object({ max: z.number() })]), { max: 3 }],
    ["8080", z.string(), "8080"],
    ["1.10", z.union([z.number(), z.string()]), "1.10"],
    ["{on: true}", z.union([z.literal(false), z.object({ on: z.stringbool() })]), { on: true }],
  ];
  for (const [yaml, value, expected] of SPELLINGS)
    it(`read the YAML "value: ${yaml}" without loss`, async () => {
      await kvorum("kv apply -yes -prune yaml -", `value: ${yaml}`);
      await using settings = await connect().mirrorSettings("yaml", z.object({ value }));
      assert.deepEqual(settings.value, { value: expected });
    });

  it("reject a start that is invalid or denied", async () => {
    using client = connect();
    await client.kv.put("start/limit", "500");
    const invalid = { code: "config", message: /start\/limit: Too big/ };
    await assert.rejects(client.mirrorSettings("start/", LIMIT), invalid);
    await assert.rejects(
      client.mirrorSettings("start/", () => assert.fail("no")),
      /start\/: no/,
    );
    await assert.rejects(client.mirrorSettings("start/", {} as never), /must be a function/);
    await assert.rejects(agent.client().mirrorSettings("start/", LIMIT), /Missing permission/);
    await client.kv.put("start/id", "9007199254740993");
    await assert.rejects(
      client.mirrorSettings("start/", z.object({ id: z.number() })),
      /start\/id/,
    );
  });

  it("stay valid through a bad value, also across a restart with a cache file", async (t) => {
    const directory = createTempDirectory("settings");
    t.after(() => removeDirectory(directory));
    using client = connect();
    const calls: unknown[] = [];
    const start = () =>
      client.mirrorSettings("bad/", LIMIT, {
        cacheFile: join(directory, "copy"),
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
    const gate = new EventEmitter();
    const values: unknown[] = [];
    await using _settings = await client.mirrorSettings(
      "slow/",
      async ({ speed }) => {
        if (speed === "slow") await once(gate, "open");
        return speed;
      },
      { onChange: (value) => values.push(value) },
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
