import { CheckThresholds } from "../../../../agent/discovery/index.ts";
import { sleepUnlessAborted } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { type Explanation, explain, quote } from "../../../../model/index.ts";
import {
  type ActionView,
  getContainerView,
  type ProbeView,
} from "../../../../model/workload/index.ts";
import { expandProbe } from "../expand-spec.ts";
import type { ActionTimeoutOptions, ContainerAssignment } from "../interfaces.ts";
import { INITIAL_READINESS_INTERVAL_MS, POST_START_TIMEOUT_MS } from "../limits.ts";
import { type ContainerActionDeps, runContainerAction } from "./actions.ts";

export interface ProbeOptions extends ContainerActionDeps {
  readonly work: ContainerAssignment;
  /** When the container started, in Unix milliseconds. */
  readonly startedAt: number;
  /** Whether the post-start hooks and the startup probe have already succeeded. */
  readonly hasStarted: boolean;
  onStarted(): void;
  /** Receives each readiness verdict: why the container is not ready, or `undefined` if it is. */
  onReadiness(failure: string | undefined): void;
}

/**
 * Runs a container's post-start hooks and probes. Resolves with the reason once the container must
 * be stopped, or with `undefined` when the signal aborts or nothing is left to probe.
 */
export async function monitorContainer(
  options: ProbeOptions,
  signal: AbortSignal,
): Promise<Explanation | undefined> {
  const { work, hasStarted } = options;
  const { startup, readiness, liveness, postStart } = getContainerView(work.run.spec);
  if (!hasStarted) {
    const limits = { timeoutMs: POST_START_TIMEOUT_MS, signal };
    const hookFailure = await runHooks(postStart, work, { ...options, ...limits });
    if (hookFailure !== undefined) return quote(`post-start hook failed: ${hookFailure}`);
    if (startup !== undefined) {
      const { value: failure } = await runProbe(startup, options, signal).next();
      if (failure !== undefined) return explain("startup-failed", { text: failure });
    }
    if (signal.aborted) return undefined;
    options.onStarted();
  }
  const trackReadiness = async (probe: ProbeView): Promise<void> => {
    for await (const failure of runProbe(probe, options, signal, INITIAL_READINESS_INTERVAL_MS))
      options.onReadiness(failure);
  };
  if (readiness !== undefined) trackReadiness(readiness).catch(crashOnBug);
  if (liveness === undefined) return undefined;
  for await (const failure of runProbe(liveness, options, signal))
    if (failure !== undefined) return explain("liveness-failed", { text: failure });
  return undefined;
}

/**
 * Runs hooks in order, with one timeout for all of them. Returns the failure reason of the first
 * hook that fails.
 */
export async function runHooks(
  hooks: readonly ActionView[],
  work: ContainerAssignment,
  options: ContainerActionDeps & ActionTimeoutOptions,
): Promise<string | undefined> {
  const { clock } = options;
  const deadline = clock.now() + options.timeoutMs;
  for (const hook of hooks) {
    const timeoutMs = deadline - clock.now();
    if (timeoutMs <= 0) return "timed out";
    const failure = await runContainerAction(hook, work, { ...options, timeoutMs });
    if (failure !== undefined) return failure;
  }
  return undefined;
}

/**
 * Runs a probe periodically until the signal aborts. Yields a result only if the probe's success or
 * failure threshold has been reached. Until the first success, the interval is at most
 * `firstIntervalMs`.
 */
async function* runProbe(
  probe: ProbeView,
  options: ProbeOptions,
  signal: AbortSignal,
  firstIntervalMs = Number.POSITIVE_INFINITY,
): AsyncGenerator<string | undefined, undefined> {
  const { clock, work, startedAt } = options;
  let action: ActionView;
  try {
    action = expandProbe(probe.action, work);
  } catch (error) {
    crashOnBug(error);
    yield getErrorMessage(error);
    return;
  }
  const thresholds = new CheckThresholds({
    successBeforePassing: probe.successThreshold,
    failuresBeforeCritical: probe.failureThreshold,
  });
  const limits = { timeoutMs: probe.timeoutMs, signal };
  const delayMs = probe.initialDelayMs;
  let intervalMs = Math.min(probe.intervalMs, firstIntervalMs);
  await sleepUnlessAborted(
    clock,
    Math.max(0, Math.min(delayMs, startedAt + delayMs - clock.wall())),
    signal,
  );
  while (!signal.aborted) {
    try {
      const failure = await runContainerAction(action, work, { ...options, ...limits });
      if (signal.aborted) return;
      if (failure === undefined) intervalMs = probe.intervalMs;
      if (thresholds.shouldReport({ status: failure === undefined ? "passing" : "critical" }))
        yield failure;
    } catch (error) {
      crashOnBug(error); // The engine is unavailable, so this attempt does not count.
    }
    await sleepUnlessAborted(clock, intervalMs, signal);
  }
}
