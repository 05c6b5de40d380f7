import assert from "node:assert/strict";
import { createReadStream } from "node:fs";
import { describe, it } from "node:test";
import { Packr } from "msgpackr";
import { utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { parseAclRules } from "../../../../src/model/acl/index.ts";
import { writeConfigEntry } from "../../../../src/model/index.ts";
import { ConsulStateConverter } from "../../../../src/server/consul-snapshot/index.ts";
import { streamArchiveState } from "../../../../src/server/snapshot-archive/index.ts";
import { StateStore } from "../../../../src/server/state/index.ts";
import { createSeededRandom } from "../../../support/numbers.ts";
import { hashState } from "../../../support/state-hash.ts";
import { encodeState } from "./records.ts";

const packr = new Packr({ useRecords: false });
const INDEXES = { CreateIndex: 5, ModifyIndex: 7 };
const NODE = { Node: "n1", Address: "10.0.0.1", ...INDEXES };

async function readFixtureState(name: string): Promise<Buffer> {
  const url = new URL(`../../../fixtures/consul-snapshots/${name}.snap`, import.meta.url);
  const chunks: Uint8Array[] = [];
  await streamArchiveState(createReadStream(url), async (state) => {
    for await (const chunk of state) chunks.push(chunk);
  });
  return Buffer.concat(chunks);
}

async function restore(
  bytes: Buffer,
  chunkBytes = 4096,
): Promise<{ readonly state: StateStore; readonly warnings: readonly string[] }> {
  async function* split(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes);
  }
  const converter = new ConsulStateConverter(50);
  const output: Uint8Array[] = [];
  for await (const chunk of converter.convert(split())) output.push(chunk);
  const pending = [Buffer.concat(output)];
  const state = new StateStore({ pause: async () => {} });
  await state.restore(async () => pending.pop() ?? Buffer.of(), { index: 50 });
  return { state, warnings: converter.warnings };
}

describe("converting a Consul snapshot", () => {
  it("keeps binary values, 64-bit flags, locks and indexes", async () => {
    const { tables } = (await restore(await readFixtureState("keys-and-sessions"))).state;
    assert.equal(tables.kv.rows.get("bytes")?.value, "\x00\x01\xfe\xff");
    assert.equal(tables.kv.rows.get("flags")?.flags, 2n ** 64n - 1n);
    assert.equal(tables.kv.rows.get(utf8ToByteString("имя/ключ"))?.modifyIndex, 16);
    assert.ok(tables.sessions.rows.get(tables.kv.rows.get("locked")?.session ?? ""));
    assert.equal(tables.tombstones.rows.get("gone"), 19);
  });

  it("returns config entries in the form that Consul's client reads", async () => {
    const { rows } = (await restore(await readFixtureState("config-entries"))).state.tables.objects;
    const read = (id: string) =>
      JSON.parse(writeConfigEntry(rows.configEntries.get(id) ?? assert.fail(id)));
    assert.deepEqual(read("proxy-defaults/global").Config, {
      protocol: "http",
      n: 5,
      nested: { a: [1, "b"], Timeout: 7 },
    });
    assert.equal(read("service-resolver/web").ConnectTimeout, "15s");
    assert.equal(read("service-router/web").Routes[0].Destination.RequestTimeout, "1m30.5s");
    assert.equal(read("service-splitter/web").Splits[0].Weight, 33.33);
  });

  it("accepts policies whose keywords and access levels have capitals", async () => {
    const { acl } = (await restore(await readFixtureState("config-entries"))).state;
    const policy = acl.getByName("aclPolicies", "up").value ?? assert.fail();
    assert.equal(parseAclRules(policy.rules).global.operator, "read");
  });

  it("produces the same state regardless of the input's chunk size", async () => {
    const bytes = await readFixtureState("catalog");
    const expected = hashState((await restore(bytes)).state);
    for (const size of [1, 7, 1000])
      assert.equal(hashState((await restore(bytes, size)).state), expected);
  });

  it("skips and counts records of unknown types, peer clusters and other namespaces", async () => {
    const { state, warnings } = await restore(
      encodeState([
        [32, { IP: Buffer.of(240, 0, 0, 1) }],
        [0, { ...NODE, Node: "peered", PeerName: "other" }],
        [0, { ...NODE, Partition: "default", Locality: { Region: "eu" }, FieldOfTomorrow: 1 }],
        [2, { Key: "a", Value: "1", Namespace: "team", ...INDEXES }],
        [16, { Key: "peer.~:nodes", Value: 40 }],
        [16, { Key: "peer.other:nodes", Value: 45 }],
        [99, [1, 2]],
        [99, "x"],
      ]),
    );
    assert.deepEqual(
      state.tables.nodes.rows.valuesUnder("").map(({ node }) => node),
      ["n1"],
    );
    assert.equal(state.tables.kv.rows.size, 0);
    assert.equal(state.tables.indexOf("nodes"), 40);
    assert.deepEqual(warnings, [
      "Skipped 1 ServiceVirtualIP record(s) that Kvorum does not use",
      "Skipped 1 Register record(s) of peer clusters",
      "Skipped 1 KVS record(s) of other namespaces or partitions",
      "Skipped 2 Unknown(99) record(s) that Kvorum does not use",
    ]);
  });

  it("keeps the named ports of a service without a warning", async () => {
    const Ports = [
      { Name: "http", Port: 80, Default: true },
      { Name: "admin", Port: 81 },
    ];
    const Service = { ID: "web", Service: "web", Ports, ...INDEXES };
    const { state, warnings } = await restore(
      encodeState([
        [0, NODE],
        [0, { ...NODE, Service }],
      ]),
    );
    const [service] = state.tables.services.rows.valuesUnder("");
    assert.deepEqual([service?.ports?.map(({ port }) => port), warnings], [[80, 81], []]);
  });

  it("keeps templated policies, their binding rules and expiration times", async () => {
    const TemplatedPolicies = [{ TemplateName: "builtin/node", TemplateVariables: { Name: "n" } }];
    const ExpirationTime = Buffer.from("010000000ee2b6ae6d38cf898dffff", "hex");
    const { acl } = (
      await restore(
        encodeState([
          [17, { AccessorID: "a", SecretID: "s", TemplatedPolicies, ExpirationTime, ...INDEXES }],
          [25, { ID: "r", BindType: "templated-policy", BindVars: { Name: "x" }, ...INDEXES }],
        ]),
      )
    ).state;
    const token = acl.getByName("aclTokens", "s").value;
    assert.deepEqual(token?.templatedPolicies, [
      { templateName: "builtin/node", name: "n", datacenters: [] },
    ]);
    assert.equal(token?.expiresAt, Date.parse("2026-12-18T04:32:45.953Z"));
    assert.equal(acl.get("aclBindingRules", "r").value?.bindVariable, "x");
  });

  it("restores tokens and the ACL bootstrap state from Consul versions before 1.4", async () => {
    const Rules = 'key "a/" { policy = "read" }';
    const { acl } = (
      await restore(
        encodeState([
          [4, { ID: "secret", Name: "old", Type: "client", Rules, ...INDEXES }],
          [11, { AllowBootstrap: false, ...INDEXES }],
        ]),
      )
    ).state;
    assert.equal(acl.getByName("aclTokens", "secret").value?.legacyRules, Rules);
    assert.equal(acl.bootstrapIndex, 7);
  });

  it("skips a config entry that restricts access", async () => {
    const request = packr.pack({ Entry: { Name: "web", ...INDEXES } });
    const entry = Buffer.concat([packr.pack("service-intentions"), request]);
    const { warnings } = await restore(encodeState([[22, entry]]));
    assert.match(warnings.join(), /Skipped 1 ConfigEntry.*service-intentions is not supported/);
  });

  it("includes the policy's name in the error if its rules are invalid", async () => {
    const state = encodeState([[19, { ID: "p", Name: "broken", Rules: "key {", ...INDEXES }]]);
    await assert.rejects(restore(state), { code: "corrupt", message: /policy "broken"/ });
  });

  it("rejects truncated input and does not crash on corrupted input [slow]", async () => {
    const random = createSeededRandom(1);
    for (const name of ["acl", "catalog"]) {
      const bytes = await readFixtureState(name);
      await assert.rejects(restore(bytes.subarray(0, -3)), { code: "corrupt" });
      for (let round = 0; round < 150; round++) {
        const damaged = Buffer.from(bytes);
        damaged[random(bytes.length)] = random(256);
        await restore(damaged).catch((error: unknown) =>
          assert.ok(error instanceof KvorumError && error.code === "corrupt", String(error)),
        );
      }
    }
  });
});
