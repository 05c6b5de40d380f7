import assert from "node:assert/strict";
import { Api } from "../api.ts";
import { defineCases } from "../cases.ts";
import type { Feature } from "../interfaces.ts";

const countRename = defineCases("a rename in a full prefix", ["renames"]);

const PREFIX = "renamed/";
const VALUE = Buffer.alloc(1_000, "x");
const BURST_EVERY_MS = 10_000;
const BURST_MS = 10;
const OTHER_WRITES = 3;

/**
 * Fills a prefix, and renames all of its keys in bursts. These transactions wait for each other in
 * the leader, while writes elsewhere overtake them. The quota must refuse none.
 */
export const renamesFeature: Feature = {
  name: "renames",
  share: 0,
  create(world, random) {
    const { scheduler } = world;
    const api = new Api(world, random);
    const quotaBytes = random.pick([6_000, 12_000, 20_000]);
    const rename = async (key: string): Promise<void> => {
      const newKey = key.slice(0, -1) + (key.endsWith("a") ? "b" : "a");
      const { status, text } = await api.send("PUT", "txn", [
        { KV: { Verb: "get", Key: key } },
        { KV: { Verb: "delete", Key: key } },
        { KV: { Verb: "set", Key: newKey, Value: VALUE.toString("base64") } },
      ]);
      // A full disk has the same status.
      assert.ok(status !== 507 || !/quota/i.test(text), `a rename of ${key} was refused: ${text}`);
      if (status === 200) countRename();
    };
    const writeElsewhere = async (): Promise<void> => {
      await scheduler.sleep(random.between(0, BURST_MS));
      await api.send("PUT", "kv/beside-renames", "x");
    };
    return {
      settings: () => ({ limits: { kv_prefix_quota_bytes: { [PREFIX]: quotaBytes } } }),
      async setUp() {
        for (let count = 0; count * VALUE.length < quotaBytes; count++)
          await api.send("PUT", `kv/${PREFIX}${count}a`, VALUE);
        await api.expectStatus(507, "PUT", `kv/${PREFIX}extra`, VALUE);
      },
      async run(signal) {
        while (!signal.aborted) {
          const listed = await api.send("GET", `kv/${PREFIX}?keys`);
          const keys = listed.status === 200 ? listed.json<string[]>() : [];
          const others = Array.from({ length: OTHER_WRITES }, writeElsewhere);
          await Promise.all([...keys.map(rename), ...others]);
          await world.until(() => signal.aborted, random.exponential(BURST_EVERY_MS));
        }
      },
    };
  },
};
