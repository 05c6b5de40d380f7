import assert from "node:assert/strict";
import { formatDurationMs } from "../../../../src/lib/util/duration.ts";
import type { StateStore } from "../../../../src/server/state/index.ts";
import { Api, mayBeRestoredSince } from "../api.ts";
import { defineCases } from "../cases.ts";
import type { Feature, FeatureRun, WorldAgent } from "../interfaces.ts";
import { checkKeyRestore } from "./key-restore.ts";
import { buildReaderRules, KeyWriter } from "./keys.ts";
import { LatestChangeCheck } from "./latest-change.ts";

interface Entry {
  readonly Key: string;
  readonly KeyBase64?: string;
  readonly Session?: string;
  readonly ExpiresAfterMs?: number;
}

/** The result of a consistent list. */
interface Observation {
  readonly reader: Api;
  readonly index: number;
  readonly entries: readonly Entry[];
  /** The list's index is from this time or later, unless a restore has followed. */
  readonly writtenMs: number;
}

const PREFIX = "history/";
const MEAN_PAUSE_MS = 300;

const countLocked = defineCases("key-history/locked keys", ["key-history"]);
const countExpiring = defineCases("key-history/expiring keys", ["key-history"]);
const countBinary = defineCases("key-history/binary keys", ["key-history"]);
const countRestricted = defineCases("key-history/restricted reads", ["key-history", "acls"]);
const countRefusal = defineCases("key-history/refusals", ["key-history", "small-logs"]);

/** Writes and lists a prefix during the faults, and later reads it as of the lists' indexes. */
export const historyFeature: Feature = {
  name: "key-history",
  share: 0.3,
  create: (world, random) => new HistoryRun(new Api(world, random)),
};

class HistoryRun implements FeatureRun {
  readonly #api: Api;
  readonly #readers: Api[];
  readonly #observations: Observation[] = [];
  readonly #latest: LatestChangeCheck;
  #isDurable = false;
  #hasLackedRoom = false;
  #writtenMs = 0;

  constructor(api: Api) {
    this.#api = api;
    this.#readers = [api];
    this.#latest = new LatestChangeCheck(api);
  }

  onApplied(_agent: WorldAgent, { sizeBytes, tables }: StateStore): void {
    const { quotaBytes = Number.POSITIVE_INFINITY } = this.#api.world.plan;
    this.#hasLackedRoom ||= sizeBytes + tables.history.rows.bytesUnder(PREFIX) > quotaBytes;
  }

  async setUp(): Promise<void> {
    const api = this.#api;
    // Past values need write access.
    if (api.world.plan.acls)
      this.#readers.push(await api.withRules("historian", buildReaderRules(PREFIX, "write")));
    await this.#latest.setUp();
    if (api.random.chance(0.5))
      this.#isDurable = (await api.send("PUT", `kv-history/rule/${PREFIX}`)).status === 200;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { world, random } = this.#api;
    const writer = new KeyWriter(this.#api, PREFIX);
    while (!signal.aborted) {
      await (random.chance(0.8) ? writer.writeAtRandom() : this.#advanceIndex());
      await this.#observe(random.pick(this.#readers));
      const candidates = this.#observations.slice(random.pick([0, -3]));
      if (candidates.length > 0) await this.#verify(random.pick(candidates));
      if (random.chance(0.5)) await this.#latest.step();
      await world.scheduler.sleep(random.exponential(MEAN_PAUSE_MS));
    }
  }

  async check(): Promise<void> {
    for (const observation of this.#observations)
      assert.ok(await this.#verify(observation), "a healthy cluster does not serve its history");
    if (this.#api.world.has("quota")) return;
    await this.#latest.check();
    await checkUndo(this.#api);
    await checkKeyRestore(this.#api);
  }

  async #advanceIndex(): Promise<void> {
    const { now } = this.#api.world.scheduler;
    const { status } = await this.#api.send("PUT", `kv/${PREFIX}time`, String(now));
    if (status === 200) this.#writtenMs = now;
  }

  async #observe(reader: Api): Promise<void> {
    const result = await reader.send("GET", `kv/${PREFIX}?recurse&consistent&expiry`);
    if (result.status !== 200) return;
    const index = Number(result.headers["x-consul-index"]);
    this.#observations.push({ reader, index, entries: result.json(), writtenMs: this.#writtenMs });
  }

  /** Returns whether the cluster gave a result or a refusal. */
  async #verify({ reader, index, entries, writtenMs }: Observation): Promise<boolean> {
    const result = await reader.send("GET", `kv-history/entries/${PREFIX}?recurse&at=${index}`);
    if (result.status === 409) {
      // Durable history needs free quota, and a restore empties it (keys.md#keep-history-for-longer).
      const mayBeLost =
        !this.#isDurable || this.#hasLackedRoom || mayBeRestoredSince(reader.world, writtenMs);
      const startIndex = Number(/only to index (\d+)/.exec(result.text)?.[1]);
      assert.ok(mayBeLost && startIndex > index, `index ${index} is lost: ${result.text}`);
      countRefusal();
      return true;
    }
    if (result.status !== 200) return false;
    const past = result.json<readonly Entry[]>();
    assert.deepEqual(past.map(toListedEntry), entries);
    countLocked(past.filter(({ Session }) => Session).length);
    countExpiring(past.filter(({ ExpiresAfterMs }) => ExpiresAfterMs).length);
    countBinary(past.filter(({ KeyBase64 }) => KeyBase64).length);
    if (reader !== this.#api) countRestricted();
    return true;
  }
}

function toListedEntry({ KeyBase64: _, ExpiresAfterMs, ...entry }: Entry): object {
  return { ...entry, ...(ExpiresAfterMs && { ExpiresAfter: formatDurationMs(ExpiresAfterMs) }) };
}

async function checkUndo(api: Api): Promise<void> {
  if (api.world.has("small-logs")) await api.put("kv-history/rule/undo/");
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
