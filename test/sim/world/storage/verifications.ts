import type { Feature } from "../interfaces.ts";
import { requestVerification } from "../replicas.ts";

const VERIFY_EVERY_MS = 3_000;

/** Verifies the replicas during the faults, none of which may pass for a mismatch or for damage. */
export const verificationsFeature: Feature = {
  name: "verifications",
  share: 0.5,
  requires: ["faults"],
  create: (world) => ({
    run: async () =>
      world.repeatFault("verifications", VERIFY_EVERY_MS, async () => {
        const report = await requestVerification(world);
        const alarms = world.has("bit-flips") ? ["mismatch"] : ["mismatch", "repaired", "damaged"];
        const wrong = report?.Servers.find(({ Result }) => alarms.includes(Result));
        if (wrong !== undefined) world.scheduler.fail("verification", JSON.stringify(wrong));
        return report !== undefined;
      }),
  }),
};
