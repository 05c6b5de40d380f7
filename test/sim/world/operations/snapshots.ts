import assert from "node:assert/strict";
import { type Api, defineScenario } from "../api.ts";

/** Saves a snapshot, deletes all keys and restores it, each through a random agent. */
export const archiveFeature = defineScenario(
  { name: "archive", share: 0.3, excludes: ["workloads"] },
  restoreOwnSnapshot,
);

async function restoreOwnSnapshot(api: Api): Promise<void> {
  // Sessions that expire would change their keys in the meantime.
  for (const id of (await api.get("session/list", "*.ID")) as string[])
    await api.put(`session/destroy/${id}`);
  await api.put("kv/archived?flags=7", api.random.bytes(100));
  const entries = await api.get("kv/?recurse");
  const snapshot = await api.world.saveSnapshot(api.random.pick(api.world.agents));
  assert.ok(snapshot !== undefined, "a healthy cluster saves a snapshot");
  await api.delete("kv/?recurse");
  await api.expectStatus(500, "PUT", "snapshot", snapshot.archive.subarray(0, -40));
  await api.expectStatus(404, "GET", "kv/?recurse");
  await api.put("snapshot", snapshot.archive);
  await api.expect("kv/?recurse", "", entries);
}

/** Replaces the cluster's state, including its tokens, so no other feature may follow. */
export const consulImportFeature = defineScenario(
  { name: "consul-import", share: 0.2, excludes: ["workloads"] },
  restoreConsulSnapshots,
);

interface RecordedSnapshot {
  readonly file: string;
  readonly config: { readonly acl?: { readonly tokens: { readonly master: string } } };
  readonly answers: Readonly<Record<string, { readonly body: unknown }>>;
}

/** Checks that every list has the rows that Consul listed when it saved the snapshot. */
async function restoreConsulSnapshots(api: Api): Promise<void> {
  const read = (name: string): Buffer => api.world.readFixture(`consul-snapshots/${name}`);
  const manifest: Record<string, RecordedSnapshot> = JSON.parse(read("manifest.json").toString());
  for (const { file, config, answers } of Object.values(manifest)) {
    if (api.world.plan.acls !== (config.acl !== undefined)) continue;
    await api.put("snapshot", read(file));
    await api.world.scheduler.sleep(1_000);
    const owner = api.withToken(config.acl?.tokens.master ?? "");
    for (const [path, { body }] of Object.entries(answers)) {
      if (!Array.isArray(body)) continue;
      const indexes = (await owner.get(path.replace("/v1/", ""), "*.CreateIndex")) as unknown[];
      const missing = body.filter(({ CreateIndex }) => !indexes.includes(CreateIndex));
      assert.deepEqual(missing, [], `${path} lacks rows of ${file}`);
    }
  }
}
