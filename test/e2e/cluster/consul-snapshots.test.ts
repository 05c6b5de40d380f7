import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { until } from "../../support/until.ts";

interface RecordedSnapshot {
  readonly file: string;
  readonly config: { readonly acl?: { readonly tokens: { readonly master: string } } };
  readonly answers: Readonly<Record<string, { readonly status: number; readonly body?: unknown }>>;
}

const readFixture = (name: string): Buffer =>
  readFileSync(new URL(`../../fixtures/consul-snapshots/${name}`, import.meta.url));
const MANIFEST = JSON.parse(String(readFixture("manifest.json"))) as Record<
  string,
  RecordedSnapshot
>;

/**
 * Sorts lists and fields. Omits the `ModifyIndex` of legacy tokens, which changes when Consul
 * upgrades them.
 */
function normalize(value: unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => JSON.stringify(normalize(item))).sort();
  if (typeof value !== "object" || value === null) return value;
  const isLegacyToken = "Rules" in value && "Type" in value;
  return Object.entries(value)
    .filter(([name]) => !(isLegacyToken && name === "ModifyIndex"))
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, member]) => [name, normalize(member)]);
}

describe("restoring a snapshot of Consul 1.8.7", () => {
  for (const [name, { file, config, answers }] of Object.entries(MANIFEST)) {
    it(`returns the same responses as Consul for ${name}, even after a corrupt upload and a restart`, async () => {
      await using cluster = await Cluster.plan({
        servers: 1,
        config: { ...config, bootstrap: true },
      });
      const [server] = cluster.servers;
      assert.ok(server);
      const start = async (): Promise<void> => {
        server.start();
        server.api.token = config.acl?.tokens.master ?? "";
        await until(
          "the server accepts writes",
          () => server.api.request("DELETE", "/v1/kv/none").then(({ status }) => status === 200),
          60_000,
        );
      };
      const compare = async (): Promise<void> => {
        for (const [path, expected] of Object.entries(answers)) {
          const { status, body } = await server.api.request("GET", path);
          assert.equal(status, expected.status, path);
          if (status !== 200) continue;
          const actual: unknown = JSON.parse(String(body));
          const rows = Array.isArray(actual)
            ? actual.filter((row) => row.Name !== "builtin/global-read-only")
            : actual;
          assert.deepEqual(normalize(rows), normalize(expected.body), path);
        }
      };
      const restore = (body: Buffer) => server.api.request("PUT", "/v1/snapshot", { body });
      await start();
      assert.match(String((await restore(readFixture(file))).body), /Skipped 1 ChunkingState/);
      await compare();
      assert.equal((await restore(readFixture("acl.snap").subarray(0, -40))).status, 500);
      await compare();
      await server.kill();
      await start();
      await compare();
    });
  }
});
