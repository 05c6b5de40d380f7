import { createSelfSigned } from "../../../lib/pki/index.ts";
import {
  type Clock,
  formatAddress,
  type JobSupervisor,
  type Logger,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import { DEFAULT_READ_OPTIONS, LOCAL_WRITE, type RpcBackend } from "../../../model/index.ts";
import type { TaskRunner } from "../tasks/index.ts";
import type { UsageMonitor } from "../usage/index.ts";
import { PodLogWriter } from "./pod-logs.ts";
import { LocalPodLister } from "./pods.ts";
import { KubeletServer } from "./server.ts";
import { StatsReader } from "./stats.ts";

/** Delay before the next attempt to bind a port that was taken. */
const LISTEN_RETRY_MS = 60_000;

const LOG_ROOT = "/var/log";

export interface KubeletOptions {
  readonly jobs: JobSupervisor;
  readonly nodeId: string;
  readonly nodeName: string;
  readonly backend: RpcBackend;
  readonly runner: TaskRunner;
  readonly usage: UsageMonitor;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The directory for task state, which identifies this agent across restarts. */
  readonly directory: string;
  readonly writesLogsAlways: boolean;
  /** A negative port disables the listener. */
  readonly listen: { readonly address: string; readonly port: number };
  /** Whether to use any free port if the configured one is taken. */
  readonly acceptsAnyPort: boolean;
}

export interface Kubelet {
  /** Stops copying logs and removes the files. */
  removeLogs(): Promise<void>;
}

/** Serves the metrics of this node's pods, and copies their logs, until the scope closes. */
export function startKubelet(scope: Scope, options: KubeletOptions): Kubelet {
  const { nodeId, backend, runner, clock, logger } = options;
  const pods = new LocalPodLister({
    clock,
    listTasks: runner.listTasks,
    fetchPods: async () =>
      (await backend.call("Kubelet.Pods", { nodeId, options: DEFAULT_READ_OPTIONS })).value,
  });
  if (options.listen.port >= 0)
    scope.spawn("kubelet port", (signal) => serveMetrics(options, pods, signal));
  const logs = new PodLogWriter({
    clock,
    jobs: options.jobs,
    logger,
    root: LOG_ROOT,
    owner: options.directory,
    isAlwaysOn: options.writesLogsAlways,
    listTasks: runner.listTasks,
    listPods: () => pods.list(),
    readLogs: runner.readRunLogs,
  });
  const stop = new AbortController();
  const stopped = logs.run(stop.signal);
  const stopCopying = (): Promise<void> => {
    stop.abort();
    return stopped;
  };
  scope.defer(stopCopying);
  return { removeLogs: () => stopCopying().then(() => logs.removeAll()) };
}

async function serveMetrics(
  options: KubeletOptions,
  pods: LocalPodLister,
  signal: AbortSignal,
): Promise<void> {
  const { nodeId, nodeName: node, backend, runner, usage, clock, logger } = options;
  const { measured } = runner;
  const stats = new StatsReader({ node, clock, measured, usage, listPods: () => pods.list() });
  await using server = new KubeletServer({
    clock,
    identity: await createSelfSigned(node, "ec"),
    authorize: async (bearer, subresource) =>
      backend.call("Kubelet.Authorize", { nodeId, bearer, subresource, options: LOCAL_WRITE }),
    readStats: () => stats.read(),
  });
  const job = options.jobs.add({ name: "kubelet listener", signal });
  let isListening = false;
  while (!signal.aborted) {
    try {
      if (!isListening) runner.setKubeletPort(await job.run(() => listen(server, options)));
      isListening = true;
    } catch (error) {
      const address = formatAddress(options.listen.address, options.listen.port);
      logger.warn("Cannot serve the kubelet's metrics; set ports.kubelet", { address, error });
    }
    await sleepUnlessAborted(clock, LISTEN_RETRY_MS, signal);
  }
}

async function listen(server: KubeletServer, options: KubeletOptions): Promise<number> {
  const { address, port } = options.listen;
  try {
    return await server.listen(address, port);
  } catch (error) {
    if (!options.acceptsAnyPort) throw error;
    return server.listen(address, 0);
  }
}
