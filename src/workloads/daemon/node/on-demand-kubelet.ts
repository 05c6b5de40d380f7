import { ADMISSION_RETRY_MS } from "../../../daemon/lifecycle/limits.ts";
import type { RunningClient, RunningServer } from "../../../daemon/roles/index.ts";
import { type Clock, type Platform, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { RpcBackend } from "../../../model/index.ts";
import type { Kubelet, KubeletOptions } from "../../agent/kubelet/index.ts";
import { fetchIsEnabled } from "./node-calls.ts";

export interface OnDemandKubeletOptions
  extends Pick<KubeletOptions, "nodeId" | "runner" | "usage" | "directory" | "logger"> {
  readonly agent: RunningServer | RunningClient;
  readonly platform: Pick<Platform, "clock" | "jobs">;
}

/** Loads and starts the kubelet's metrics and log files once the Kubernetes API is turned on. */
export function startKubeletOnDemand(scope: Scope, options: OnDemandKubeletOptions): Kubelet {
  const { agent, platform, logger } = options;
  const { config, ownBackend: backend } = agent;
  let kubelet: Kubelet | undefined;
  scope.spawn("kubelet", async (signal) => {
    await waitForKubernetes(backend, platform.clock, signal);
    if (signal.aborted) return;
    const { startKubelet } = await import("../../agent/kubelet/index.ts");
    if (signal.aborted) return;
    kubelet = startKubelet(scope, {
      ...options,
      backend,
      nodeName: agent.name,
      clock: platform.clock,
      jobs: platform.jobs,
      logger: logger.named("kubelet"),
      writesLogsAlways: config.engine.podLogFiles,
      listen: { address: config.bindAddr, port: config.ports.kubelet },
      acceptsAnyPort: config.devMode,
    });
  });
  return { removeLogs: async () => kubelet?.removeLogs() };
}

async function waitForKubernetes(
  backend: RpcBackend,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    try {
      if (await fetchIsEnabled(backend, "Kubelet.Enabled", signal)) return;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      await sleepUnlessAborted(clock, ADMISSION_RETRY_MS, signal);
    }
  }
}
