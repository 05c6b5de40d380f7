import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type Clock,
  type FileSystem,
  type RealPlatform,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { DESCRIPTION_REQUEST_EVENT, USAGE_REQUEST_EVENT } from "../../model/index.ts";
import { ACTIVATION_TABLES, areWorkloadsActive, isOrchestratorInUse } from "../../server/index.ts";
import { WatchSet } from "../../server/state/index.ts";
import { fetchIsEnabled } from "../../workloads/daemon/node/node-calls.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { RunningClient, RunningServer } from "../roles/index.ts";
import { ADMISSION_RETRY_MS, REQUESTED_SAMPLING_MS } from "./limits.ts";
import type { RestartableAgent } from "./restartable-agent.ts";

/**
 * Returns the directory for task state. If the agent has no data directory, the path is derived
 * from the agent's address. After a crash, the next agent with the same address can then find the
 * directory and clean up.
 */
export function getTaskDirectory(
  { dataDir, bindAddr, ports }: RuntimeConfig,
  userId: number,
): string {
  return dataDir === ""
    ? join(tmpdir(), `kvorum-${userId}-${bindAddr}-${ports.serfLan}`)
    : join(dataDir, "tasks");
}

/**
 * Reports whether the agent must start as a node without asking the cluster: either a setting asks
 * for workloads, or an earlier run may have left tasks, which need their ports and networks even if
 * no server responds. With `store_only`, the agent always asks.
 */
export async function startsAsNode(
  config: RuntimeConfig,
  { files, userId }: { readonly files: Pick<FileSystem, "size">; readonly userId: number },
): Promise<boolean> {
  const { api, host, processes, isStoreOnly } = config.engine;
  if (isStoreOnly) return false;
  const hasEngine = host !== "" && host !== "none";
  if (api !== "" || hasEngine || (processes && !config.devMode)) return true;
  try {
    return (await files.size(getTaskDirectory(config, userId))) !== undefined;
  } catch (error) {
    crashOnBug(error);
    return true; // The task runner reports the error.
  }
}

interface ActivationDeps {
  readonly platform: Omit<RealPlatform, "signals">;
  readonly scope: Scope;
  readonly dockerHost: string | undefined;
}

/** Answers the leader's requests until workloads are active or the signal aborts. */
export function waitAcrossRestarts(
  running: RestartableAgent,
  { platform, scope, dockerHost }: ActivationDeps,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    signal.addEventListener("abort", () => resolve(), { once: true });
    running.onAgent((agent) => {
      const replaced = new AbortController();
      const wait = async (): Promise<void> => {
        using _reports = reportOnRequest(agent, platform, scope, dockerHost);
        await waitForActivation(agent, platform.clock, AbortSignal.any([signal, replaced.signal]));
        if (!replaced.signal.aborted) resolve();
      };
      if (signal.aborted) resolve();
      else wait().catch(reject);
      return { [Symbol.dispose]: () => replaced.abort() };
    });
  });
}

/** Reports one usage sample or description whenever the leader asks, until disposed. */
function reportOnRequest(
  agent: RunningServer | RunningClient,
  platform: Omit<RealPlatform, "signals">,
  scope: Scope,
  dockerHost: string | undefined,
): Disposable | undefined {
  const sample = async (): Promise<void> => {
    using _monitor = (await import("../../workloads/daemon/node/usage.ts")).createUsageMonitor(
      agent,
      platform,
    );
    await sleepUnlessAborted(platform.clock, REQUESTED_SAMPLING_MS, scope.signal);
  };
  const describe = async (): Promise<void> =>
    (await import("../../workloads/daemon/node/description.ts")).reportDescription(
      agent,
      platform,
      dockerHost,
    );
  const reporters = new Map([
    [USAGE_REQUEST_EVENT, sample],
    [DESCRIPTION_REQUEST_EVENT, describe],
  ]);
  const running = new Map<string, Promise<void>>();
  scope.defer(async () => void (await Promise.all(running.values())));
  return agent.pools?.lan.onEvent(({ name }) => {
    const report = reporters.get(name);
    if (report === undefined || running.has(name) || scope.closed) return;
    // The leader asks again for a later read if a report fails.
    const reported = report().catch(crashOnBug);
    running.set(
      name,
      reported.finally(() => running.delete(name)),
    );
  });
}

/** Waits until workloads are active in the agent's cluster, or until the signal aborts. */
function waitForActivation(
  agent: RunningServer | RunningClient,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  return "raft" in agent ? watchLocalState(agent, signal) : pollServers(agent, clock, signal);
}

function watchLocalState({ state, config }: RunningServer, signal: AbortSignal): Promise<void> {
  // With `store_only`, the leader is about to delete nodes that are not in use.
  const isNeeded = (): boolean =>
    config.engine.isStoreOnly
      ? isOrchestratorInUse(state)
      : areWorkloadsActive(state.workloads.view());
  return new Promise((resolve) => {
    let subscription: Disposable | undefined;
    const check = (): void => {
      subscription?.[Symbol.dispose]();
      if (signal.aborted || isNeeded()) {
        resolve();
        return;
      }
      const watch = new WatchSet();
      state.workloads.watch(watch, ...ACTIVATION_TABLES);
      subscription = watch.wait(check);
    };
    signal.addEventListener("abort", check, { once: true });
    check();
  });
}

async function pollServers(agent: RunningClient, clock: Clock, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      if (agent.knownServers() > 0) {
        if (await fetchIsEnabled(agent.ownBackend, "Swarm.Active", signal)) return;
        continue;
      }
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
    }
    await sleepUnlessAborted(clock, ADMISSION_RETRY_MS, signal);
  }
}
