import type { SimRandom } from "../../engine/random.ts";
import { mayBeRestoredSince } from "../api.ts";
import { defineCases } from "../cases.ts";
import type { Feature, FeatureRun, World } from "../interfaces.ts";

const countNearLimit = defineCases("the quota of a prefix", ["prefix-quota"]);

const PREFIX = "limited.app/";
const QUOTA_BYTES = 8000;

/** Writes and moves keys under a limited prefix, which must stay within its quota on every server. */
export const prefixQuotaFeature: Feature = {
  name: "prefix-quota",
  share: 0.5,
  requires: ["quota"],
  create: createPrefixQuotaRun,
};

function createPrefixQuotaRun(world: World, random: SimRandom): FeatureRun {
  const getTerm = (): number | undefined => world.leader()?.server?.raft.status().term;
  let firstTerm: number | undefined;
  const pickKey = (): string => `${PREFIX}${random.int(12)}`;
  const write = (): Promise<unknown> => {
    const agent = random.pick(world.agents);
    const token = world.managementToken;
    const value = "xxxx".repeat(random.int(600));
    if (random.chance(0.6)) return agent.http("PUT", `/v1/kv/${pickKey()}`, { token, body: value });
    const body = JSON.stringify([
      { KV: { Verb: "delete", Key: pickKey() } },
      { KV: { Verb: "set", Key: pickKey(), Value: value } },
    ]);
    return agent.http("PUT", "/v1/txn", { token, body });
  };
  return {
    settings: () => ({ limits: { kv_prefix_quota_bytes: { [PREFIX]: QUOTA_BYTES } } }),
    onApplied(agent, state) {
      const bytes = state.tables.kv.rows.bytesUnder(PREFIX);
      // Writes in flight during an election or a restore can exceed the limit
      // (limits.md#limits-for-one-application).
      const isUndisturbed = getTerm() === firstTerm && !mayBeRestoredSince(world, 0);
      const marginBytes = isUndisturbed ? 0 : QUOTA_BYTES / 2;
      if (bytes > 0.75 * QUOTA_BYTES) countNearLimit();
      if (bytes > QUOTA_BYTES + marginBytes)
        world.scheduler.fail("the quota of a prefix", `${agent.name} holds ${bytes} bytes`);
    },
    async run(signal) {
      firstTerm = getTerm();
      while (!signal.aborted) {
        await write();
        await world.scheduler.sleep(500);
      }
    },
  };
}
