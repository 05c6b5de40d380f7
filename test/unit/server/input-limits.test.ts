import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { describe, it } from "node:test";
import { setImmediate as nextTick } from "node:timers/promises";
import { decodeBody } from "../../../src/api/consul/body.ts";
import { parseHcl } from "../../../src/lib/hcl/index.ts";
import { readBoundedBody } from "../../../src/lib/platform/index.ts";
import { MAX_BUFFERED_BODY_BYTES, SMALL_BODY_BYTES } from "../../../src/lib/platform/limits.ts";
import { MAX_JSON_CONTAINERS, MAX_JSON_VALUES } from "../../../src/lib/util/encoding/json-size.ts";
import { decodeMsgpack } from "../../../src/lib/util/encoding/msgpack.ts";
import { Re2Pattern } from "../../../src/lib/util/re2-pattern.ts";
import { runAllSteps } from "../../../src/lib/util/steps.ts";
import { checkFilterType, compileFilter, FilterCache } from "../../../src/model/filter/index.ts";
import { MAX_CACHED_PATTERNS } from "../../../src/model/filter/limits.ts";
import type { Check, PreparedQuery } from "../../../src/model/index.ts";
import { MAX_RECORD_VALUES } from "../../../src/server/consul-snapshot/limits.ts";
import { readConsulRecords } from "../../../src/server/consul-snapshot/records.ts";
import { renderQueryTemplate } from "../../../src/server/endpoints/query-template.ts";
import { measureSnapshot } from "../../../src/server/state/index.ts";
import { parseJsonBody } from "../../../src/workloads/api/docker/body.ts";
import { parseYamlBody } from "../../../src/workloads/api/kubernetes/yaml.ts";

function parseYaml(text: string): unknown {
  return runAllSteps(parseYamlBody(text));
}

function encodeUint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** Returns a MessagePack list of empty maps, each of which takes one byte. */
function encodeEmptyMaps(count: number): Buffer {
  return Buffer.concat([Buffer.of(0xdd), encodeUint32(count), Buffer.alloc(count, 0x80)]);
}

describe("a JSON body", () => {
  const decoders = [parseJsonBody, (body: Buffer) => decodeBody(body, (value) => value, "")];

  it("is refused if it has too many objects or values", () => {
    for (const text of ["{},".repeat(MAX_JSON_CONTAINERS), "1,".repeat(MAX_JSON_VALUES)])
      for (const decode of decoders)
        assert.throws(() => decode(Buffer.from(`[${text}1]`)), { code: "too-large" });
  });

  it("is accepted if the objects are only text inside a string", () => {
    const text = `"${"{},".repeat(MAX_JSON_VALUES)}`;
    for (const decode of decoders) assert.equal(decode(Buffer.from(JSON.stringify(text))), text);
  });
});

describe("concurrent request bodies", () => {
  it("are passed on in turns, so that another caller overtakes a burst", async () => {
    const bytes = Buffer.alloc(SMALL_BODY_BYTES + 1);
    const order: string[] = [];
    const send = async (caller: string): Promise<void> => {
      const limit = { caller, maxBytes: bytes.length, tooLarge: () => new Error() };
      await readBoundedBody(new PassThrough().end(bytes), limit);
      order.push(caller);
    };
    await Promise.all([...`${"a".repeat(60)}b`].map(send));
    assert.ok(order.indexOf("b") < 20, order.join(""));
  });

  it("are refused above the total limit unless they are small, until others end", async () => {
    const limit = { caller: "", maxBytes: Number.POSITIVE_INFINITY, tooLarge: () => new Error() };
    const send = (bytes: number): Promise<Buffer> =>
      readBoundedBody(new PassThrough().end(Buffer.alloc(bytes)), limit);
    const stalled = new PassThrough();
    const reading = readBoundedBody(stalled, limit);
    stalled.write(Buffer.allocUnsafe(MAX_BUFFERED_BODY_BYTES + 1));
    await nextTick();
    try {
      await assert.rejects(send(SMALL_BODY_BYTES + 1), { code: "too-many-requests" });
      assert.equal((await send(SMALL_BODY_BYTES)).length, SMALL_BODY_BYTES);
    } finally {
      stalled.destroy();
    }
    await assert.rejects(reading, { code: "bad-request" });
    assert.equal((await send(SMALL_BODY_BYTES + 1)).length, SMALL_BODY_BYTES + 1);
  });
});

describe("MessagePack with millions of values", () => {
  const maps = encodeEmptyMaps(1_200_000);

  it("is refused in a request", () => {
    assert.throws(() => decodeMsgpack(maps, true), /too many values/);
  });

  it("is refused in a snapshot, however it is split", async () => {
    const record = Buffer.concat([Buffer.of(1), encodeUint32(maps.length), maps]);
    const chunks = [record.subarray(0, 3), record.subarray(3, 1000), record.subarray(1000)];
    const options = { limitBytes: Number.POSITIVE_INFINITY, pause: async () => undefined };
    await assert.rejects(measureSnapshot(chunks, options), /too many values/);
  });

  it("is refused in a Consul snapshot [slow]", async () => {
    const chunks = new PassThrough().end(encodeEmptyMaps(MAX_RECORD_VALUES));
    await assert.rejects(readConsulRecords(chunks).next(), /more than \d+ values/);
  });
});

describe("a regular expression", () => {
  it("is refused before parsing if that would be expensive", () => {
    for (const pattern of [
      `(?i)${"[B-\\x{1e942}]".repeat(20)}`,
      `(?i)${"[B-\u{1e942}]".repeat(20)}`,
      `[${"\\pL".repeat(1000)}]`,
      `${"a{999}".repeat(20)}(`,
      `\\Q[\\E${"a{999}".repeat(20)}`,
      `[${"a".repeat(200_000)}]`,
    ])
      assert.match(Re2Pattern.validate(pattern) ?? "", /too large/, pattern.slice(0, 30));
  });

  it("may use Unicode classes and case-insensitive ranges", () => {
    const pattern = Re2Pattern.parse(
      "(?i)^\\p{Lu}[\\pL\\pN-]{0,62}[a-zа-я\\x{4e00}-\\x{9fff}]\\Q[\\E$",
    );
    assert.equal(pattern?.test("Éa-Я["), true);
  });
});

describe("a filter", () => {
  const joinComparisons = (count: number, comparison: string): string =>
    new Array(count).fill(comparison).join(" or ");

  it("is refused if its patterns are too large together", () => {
    const compile = (pattern: string): unknown =>
      compileFilter(joinComparisons(100, `Name matches "${pattern}"`), checkFilterType);
    assert.equal(typeof compile("^web-[0-9]+$"), "function");
    assert.throws(() => compile("a{999}"), /steps in total/);
  });

  it("fails on a row that is too expensive, but not on many cheap rows", () => {
    const test = compileFilter(joinComparisons(100, '"b" in Output'), checkFilterType);
    for (let row = 0; row < 100; row++)
      assert.equal(test({ output: "a".repeat(4096) } as Check), false);
    assert.throws(() => test({ output: "a".repeat(1_000_000) } as Check), { code: "too-large" });
  });

  it("is cached with only a few other patterns", () => {
    const cache = new FilterCache();
    for (let at = 0; at < 50; at++) cache.get(`Name matches "a${at}"`, checkFilterType);
    assert.equal(cache.size, MAX_CACHED_PATTERNS);
  });
});

describe("a prepared query template", () => {
  const render = (regexp: string, tags: readonly string[]): unknown => {
    const service = { service: "", near: "", failover: {}, tags };
    const query = { name: "", template: { regexp }, service } as unknown as PreparedQuery;
    return renderQueryTemplate(query, "a".repeat(1000));
  };

  it("is refused if its fields expand too much together", () => {
    assert.throws(() => render("", new Array(2000).fill(`\${name.full}`)), /in total/);
  });

  it("is refused if matching its groups is too expensive", () => {
    assert.throws(() => render("(a?)".repeat(200), []), /too expensive/);
  });
});

describe("HCL", () => {
  it("joins any number of repeated blocks, and reads a heredoc of any length [slow]", () => {
    const text = `${"a {}\n".repeat(100_000)}b = <<-E\n${" x\n".repeat(150_000)}E\n`;
    const { a, b } = parseHcl(text) as { a: readonly never[]; b: string };
    assert.deepEqual([a.length, b.length], [100_000, 300_000]);
  });
});

describe("a YAML body", () => {
  const doubleAliases = (first: string, double: (alias: string) => string): string =>
    Array.from(
      { length: 40 },
      (_, at) => `a${at}: &a${at} ${at === 0 ? first : double(`*a${at - 1}`)}`,
    ).join("\n");

  it("is refused if its aliases expand too much, even to empty collections", () => {
    for (const text of [
      doubleAliases("[]", (alias) => `[${alias}, ${alias}]`),
      doubleAliases("{}", (alias) => `{<<: [${alias}, ${alias}]}`),
      `a: &a ${"x".repeat(100_000)}\nb: [${"*a,".repeat(50)}]`,
      "a: &a [*a]",
    ])
      assert.throws(() => parseYaml(text), /aliases expand/);
  });

  it("is refused if it has too many tokens", () => {
    assert.throws(() => parseYaml(`[${"1,".repeat(40_000)}]`), /tokens/);
  });

  it("may use anchors and merge keys, and reports the line of an error", () => {
    const text = "a: &a {x: 0400}\nb: {<<: *a, z: *a}";
    assert.deepEqual(parseYaml(text), { a: { x: 256 }, b: { x: 256, z: { x: 256 } } });
    assert.throws(() => parseYaml("a: 1\n]"), /at line 2, column 1/);
  });
});
