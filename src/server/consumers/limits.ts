import { CONSUMER_POLL_MS } from "../../model/index.ts";

/** An agent that has not reported for this long has lost contact, and so have its consumers. */
export const AGENT_SILENCE_MS = CONSUMER_POLL_MS + 30_000;
/** How long a new leader, or a restarted agent, waits for consumers to report again. */
export const WARM_UP_MS = 30_000;
/** How long a rejection stops a rollout after its consumer has ended, as in a reboot. */
export const REJECTION_MEMORY_MS = 120_000;
/** The largest share of a group that restarts together by default. */
export const MAX_BATCH_SHARE = 0.25;
/** The inputs of all consumers. They take about 100 MiB of the leader's memory at most. */
export const MAX_TRACKED_INPUTS = 100_000;
export const SWEEP_INTERVAL_MS = 2_000;
/** Collects the reports of a batch, so that a large group is not examined once for each. */
export const PLAN_DELAY_MS = 20;
/** How long a listing waits for the current reports of consumers that seem to be behind. */
export const REFRESH_WAIT_MS = 1_000;
