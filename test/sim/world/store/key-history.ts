import assert from "node:assert/strict";
import { Api, mayBeRestoredSince } from "../api.ts";
import type { Feature } from "../interfaces.ts";

interface Entry {
  readonly Key: string;
  readonly ModifyIndex: number;
}

/** The result of a consistent list. */
interface Observation {
  readonly index: number;
  readonly entries: readonly Entry[];
  readonly sentMs: number;
}

const PREFIX = "history/";
const MEAN_PAUSE_MS = 600;

/** Writes and lists a prefix during the faults, and later reads it as of the lists' indexes. */
export const historyFeature: Feature = {
  name: "key-history",
  share: 0.3,
  create(world, random) {
    const api = new Api(world, random);
    const observations: Observation[] = [];
    let isDurable = false;

    async function observe(): Promise<void> {
      const sentMs = world.scheduler.now;
      const result = await api.send("GET", `kv/${PREFIX}?recurse&consistent`);
      const index = Number(result.headers["x-consul-index"]);
      if (result.status === 200) observations.push({ index, entries: result.json(), sentMs });
    }

    async function verify({ index, entries, sentMs }: Observation): Promise<void> {
      const result = await api.send("GET", `kv-history/entries/${PREFIX}?recurse&at=${index}`);
      if (result.status === 200) assert.deepEqual(result.json(), entries, `as of index ${index}`);
      // After a restore, a list has an index from the backup, which precedes the history.
      const mustReach = isDurable && !world.has("quota") && !mayBeRestoredSince(world, 0);
      if (result.status === 409 && mustReach)
        world.scheduler.fail("key-history", `lost index ${index} of ${sentMs} ms: ${result.text}`);
    }

    return {
      async setUp() {
        if (random.pick([true, false]))
          isDurable = (await api.send("PUT", `kv-history/rule/${PREFIX}`)).status === 200;
      },
      async run(signal) {
        for (let step = 0; !signal.aborted; step++) {
          const path = `kv/${PREFIX}${random.pick(["a", "a/1", "a/2", "b"])}`;
          if (step % 3 < 2) await api.send("PUT", path, `v${step}`);
          else await api.send("DELETE", path + random.pick(["", "?recurse"]));
          await observe();
          if (observations.length > 0) await verify(random.pick(observations));
          await world.scheduler.sleep(random.exponential(MEAN_PAUSE_MS));
        }
      },
      async check() {
        for (const observation of observations) await verify(observation);
        if (!world.has("quota")) await checkUndo(api);
      },
    };
  },
};

async function checkUndo(api: Api): Promise<void> {
  for (const name of ["a", "b"]) await api.put(`kv/undo/${name}`, "old");
  await api.delete("kv/undo/?recurse");
  const versions = "kv-history/versions/undo/?recurse";
  const writer = api.world.plan.acls ? await api.get("acl/token/self", "AccessorID") : "";
  await api.expect(versions, "0.Writer", writer);
  const index = Number(await api.get(versions, "0.Index")) - 1;
  const past = `kv-history/entries/undo/?recurse&at=${index}`;
  const entries = (await api.get(past)) as readonly Entry[];
  await api.put("kv/undo/b", "new");
  const writes = entries.map((entry) => ({ ...entry, Action: "create", ExpectedIndex: 0 }));
  assert.deepEqual(await api.put("kv-history/restore/undo/", writes), { Conflicts: ["undo/b"] });
  const values = ["old", "new"].map((value) => Buffer.from(value).toString("base64"));
  await api.expect("kv/undo/?recurse", "*.Value", values);
  await api.delete("kv-history/versions/undo/a");
  await api.expectStatus(409, "GET", past);
  const purged = { PurgedBase64: btoa("undo/a"), Recurse: false };
  assert.deepEqual(await api.get(`${past}&partial`), [purged, entries[1]]);
  await api.expect("kv-history/versions/undo/a", "*.Action", ["purge"]);
  await api.delete(versions);
  await api.expectStatus(409, "GET", `${past}&partial`);
}
