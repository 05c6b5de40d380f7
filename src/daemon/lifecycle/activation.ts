import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Clock, type FileSystem, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { ACTIVATION_TABLES, areWorkloadsActive } from "../../server/index.ts";
import { type StateStore, WatchSet } from "../../server/state/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { RunningClient, RunningServer } from "../roles/index.ts";
import { ADMISSION_RETRY_MS } from "./limits.ts";
import { fetchWorkloadsActive } from "./node-calls.ts";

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
 * no server responds.
 */
export async function startsAsNode(
  config: RuntimeConfig,
  { files, userId }: { readonly files: Pick<FileSystem, "size">; readonly userId: number },
): Promise<boolean> {
  const { api, host, processes } = config.engine;
  const hasEngine = host !== "" && host !== "none";
  if (api !== "" || hasEngine || (processes && !config.devMode)) return true;
  try {
    return (await files.size(getTaskDirectory(config, userId))) !== undefined;
  } catch (error) {
    crashOnBug(error);
    return true; // The task runner reports the error.
  }
}

/** Waits until workloads are active in the agent's cluster, or until the signal aborts. */
export function waitForActivation(
  agent: RunningServer | RunningClient,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  return "raft" in agent ? watchLocalState(agent.state, signal) : pollServers(agent, clock, signal);
}

function watchLocalState(state: StateStore, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    let subscription: Disposable | undefined;
    const check = (): void => {
      subscription?.[Symbol.dispose]();
      if (signal.aborted || areWorkloadsActive(state.workloads.view())) {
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
        if (await fetchWorkloadsActive(agent.ownBackend, signal)) return;
        continue;
      }
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      // A server that lacks the method runs an earlier version, which is always active.
      if (error.code === "not-found") return;
    }
    await sleepUnlessAborted(clock, ADMISSION_RETRY_MS, signal);
  }
}
