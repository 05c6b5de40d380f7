import type { SimRandom } from "../../engine/random.ts";
import { mayBeRestoredSince } from "../api.ts";
import { defineCases, defineExemption } from "../cases.ts";
import type { Feature, FeatureRun, HttpResult, World } from "../interfaces.ts";

const countNearLimit = defineCases("the quota of a prefix", ["prefix-quota"]);
const countExcess = defineExemption("a prefix that exceeds its quota by the writes in flight");

const PREFIX = "limited.app/";
const QUOTA_BYTES = 8000;
/** An upper bound of what a key counts beyond its value. */
const MAX_ROW_OVERHEAD_BYTES = 512;
/** A failed write may still be on its way for this long, and until a later one succeeds. */
const MAX_WRITE_DELAY_MS = 30_000;

interface WriteInFlight {
  readonly bytes: number;
  readonly sentMs: number;
  readonly term: number | undefined;
}

/** Writes and moves keys under a limited prefix, which must stay within its quota. */
export const prefixQuotaFeature: Feature = {
  name: "prefix-quota",
  share: 0.5,
  requires: ["quota"],
  create: createPrefixQuotaRun,
};

function createPrefixQuotaRun(world: World, random: SimRandom): FeatureRun {
  const getTerm = (): number | undefined => world.leader()?.server?.raft.status().term;
  const { scheduler } = world;
  const inFlight = new Set<WriteInFlight>();
  /** The newest state that any server has reached. */
  let latest = { epoch: "", index: 0, bytes: 0, atMs: 0 };
  const epochs = new Set<string>();
  let peakBytes = 0;
  const pickKey = (): string => `${PREFIX}${random.int(12)}`;
  const send = (value: string): Promise<HttpResult> => {
    const agent = random.pick(world.agents);
    const token = world.managementToken;
    if (random.chance(0.6)) return agent.http("PUT", `/v1/kv/${pickKey()}`, { token, body: value });
    const body = JSON.stringify([
      { KV: { Verb: "delete", Key: pickKey() } },
      { KV: { Verb: "set", Key: pickKey(), Value: value } },
    ]);
    return agent.http("PUT", "/v1/txn", { token, body });
  };
  const write = async (): Promise<void> => {
    const value = "xxxx".repeat(random.int(600));
    const sent = {
      bytes: value.length + MAX_ROW_OVERHEAD_BYTES,
      sentMs: scheduler.now,
      term: getTerm(),
    };
    inFlight.add(sent);
    const { outcome, status } = await send(value);
    if (outcome === "refused" || status === 200 || status === 507) inFlight.delete(sent);
    if (status !== 200) return;
    for (const earlier of inFlight)
      if (sent.sentMs - earlier.sentMs > MAX_WRITE_DELAY_MS) inFlight.delete(earlier);
  };
  /** Returns the size of the writes that are in flight during an election or a restore. */
  const sumDisturbedBytes = (): number =>
    [...inFlight]
      .filter(
        ({ term, sentMs }) =>
          term === undefined || term !== getTerm() || mayBeRestoredSince(world, sentMs),
      )
      .reduce((sum, { bytes }) => sum + bytes, 0);
  return {
    settings: () => ({ limits: { kv_prefix_quota_bytes: { [PREFIX]: QUOTA_BYTES } } }),
    onApplied(agent, state) {
      // A recovery can continue at a lower index.
      const isNewEpoch = !epochs.has(state.epoch);
      if (isNewEpoch) epochs.add(state.epoch);
      else if (state.epoch !== latest.epoch || state.lastIndex <= latest.index) return;
      const bytes = state.tables.kv.rows.bytesUnder(PREFIX);
      // An excess may remain, or return in a snapshot. Only disturbed writes may add to it
      // (limits.md#limits-for-one-application).
      const earlierBytes = mayBeRestoredSince(world, latest.atMs) ? peakBytes : latest.bytes;
      const excessBytes = bytes - Math.max(QUOTA_BYTES, earlierBytes);
      latest = { epoch: state.epoch, index: state.lastIndex, bytes, atMs: scheduler.now };
      peakBytes = Math.max(peakBytes, bytes);
      if (bytes > 0.75 * QUOTA_BYTES) countNearLimit();
      if (excessBytes <= 0) return;
      if (excessBytes <= sumDisturbedBytes()) countExcess();
      else scheduler.fail("the quota of a prefix", `${agent.name} holds ${bytes} bytes`);
    },
    async run(signal) {
      while (!signal.aborted) {
        await write();
        await scheduler.sleep(500);
      }
    },
  };
}
