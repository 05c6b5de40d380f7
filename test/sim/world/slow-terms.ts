import type { Clock } from "../../../src/lib/platform/index.ts";
import { createDockerOrchestrator as createOriginal } from "../../../src/workloads/daemon/orchestrator.ts";
import type { Feature } from "./interfaces.ts";

/** @public The bundle substitutes this module for the one that it wraps. */
export * from "../../../src/workloads/daemon/orchestrator.ts";

const MAX_CLEANUP_MS = 3_000;
const slowClocks = new WeakSet<Clock>();

/** Simulates a busy leader, whose term would otherwise close in no virtual time. */
export const slowTermsFeature: Feature = {
  name: "slow-terms",
  share: 0.3,
  requires: ["workloads"],
  create: () => ({
    extendPlatform({ process }) {
      slowClocks.add(process);
      return {};
    },
  }),
};

/** @public The bundle substitutes this function for the product's. */
export const createDockerOrchestrator: typeof createOriginal = (context, options) => {
  const orchestrator = createOriginal(context, options);
  const { clock, random } = context.platform;
  if (!slowClocks.has(clock)) return orchestrator;
  return {
    ...orchestrator,
    async start(term) {
      await orchestrator.start(term);
      term.defer(() => new Promise((resolve) => clock.after(random.int(MAX_CLEANUP_MS), resolve)));
    },
  };
};
