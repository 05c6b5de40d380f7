import type { Scope } from "../util/scope.ts";
import { RealAccounts } from "./accounts.ts";
import { formatAuditRecord } from "./audit-format.ts";
import { RealCgroups } from "./cgroups.ts";
import { realClock } from "./clock.ts";
import { RealDetachedProcesses } from "./detached.ts";
import { RealFiles } from "./files.ts";
import { RealGrowingFiles } from "./growing-files.ts";
import type {
  Accounts,
  Cgroups,
  DetachedProcesses,
  GrowingFiles,
  GrpcClient,
  Machine,
  PrivateFiles,
  Processes,
  Profiler,
  WebClient,
} from "./host-interfaces.ts";
import type {
  LogLevel,
  LoopLag,
  MetricsView,
  Platform,
  Signals,
  StopSignal,
} from "./interfaces.ts";
import { RealLogHub } from "./log.ts";
import { formatLogJson, formatLogLine } from "./log-format.ts";
import { LoopLagProbe } from "./loop-lag.ts";
import { RealMachine } from "./machine.ts";
import { MetricFilter, type MetricRules } from "./metric-filter.ts";
import { RealMetrics } from "./metrics.ts";
import { RealNetwork } from "./network.ts";
import { RealPrivateFiles } from "./private-files.ts";
import { RealProcesses } from "./processes.ts";
import { RealProfiler } from "./profiler.ts";
import { SystemRandom } from "./random.ts";
import { declareRuntimeMetrics } from "./runtime-metrics.ts";
import { TelemetryExporter, type TelemetryTargets } from "./telemetry/exporter.ts";
import type { UsageMeter } from "./usage/interfaces.ts";
import { createUsageMeter } from "./usage/meter.ts";
import { RealWebClient } from "./web-client.ts";

const STOP_SIGNALS: readonly StopSignal[] = ["SIGINT", "SIGTERM", "SIGHUP"];

/** This process's signals. Default handling is restored when the last listener is removed. */
const processSignals: Signals = {
  onSignal(listener) {
    const handlers = STOP_SIGNALS.map((signal) => ({ signal, run: () => listener(signal) }));
    for (const { signal, run } of handlers) process.on(signal, run);
    return {
      [Symbol.dispose]() {
        for (const { signal, run } of handlers) process.off(signal, run);
      },
    };
  },
};

export interface RealPlatformOptions {
  readonly log: {
    readonly level: LogLevel;
    /** Writes one JSON object per line instead of Consul's text format. */
    readonly json?: boolean;
    /** Receives each line, including its newline. Must not throw. */
    readonly write: (text: string, level: LogLevel) => void;
  };
  /** Receives each audit record, including its newline. Must not throw. */
  readonly audit?: ((text: string) => void) | undefined;
  readonly metrics?: {
    /** Prefix of all metric names (`telemetry.metrics_prefix`). Defaults to `consul`. */
    readonly prefix?: string;
    /**
     * Inserted after the prefix in gauge names in the JSON output, as in Consul. Omit it for
     * `telemetry.disable_hostname`.
     */
    readonly hostName?: string;
    /** Selects the metrics to record (`telemetry.prefix_filter`). Defaults to all. */
    readonly rules?: MetricRules;
    /** External sinks that receive the metrics. Defaults to none. */
    readonly targets?: TelemetryTargets;
  };
}

/** The production platform, with additional services that simulations do not provide. */
export interface RealPlatform extends Platform {
  readonly metricsView: MetricsView;
  readonly loopLag: LoopLag;
  readonly signals: Signals;
  readonly processes: Processes;
  readonly detached: DetachedProcesses;
  readonly privateFiles: PrivateFiles;
  readonly accounts: Accounts;
  readonly limitedGroups: Cgroups;
  readonly growingFiles: GrowingFiles;
  readonly web: WebClient;
  readonly grpc: GrpcClient;
  readonly machine: Machine;
  readonly usageMeter: UsageMeter;
  readonly profiler: Profiler;
  /** Changes the minimum level passed to `log.write`, when `log_level` is reloaded. */
  setLogLevel(level: LogLevel): void;
  /** Replaces the metric filter, when `telemetry.prefix_filter` is reloaded. */
  setMetricRules(rules: MetricRules): void;
}

/** Creates the production platform. Its timers and observers stop when `scope` closes. */
export function createRealPlatform(scope: Scope, options: RealPlatformOptions): RealPlatform {
  const log = new RealLogHub(realClock, "agent");
  const format = options.log.json === true ? formatLogJson : formatLogLine;
  const listen = (level: LogLevel): Disposable =>
    log.listen(level, (line) => options.log.write(`${format(line)}\n`, line.level));
  let printing = listen(options.log.level);
  scope.defer(() => printing[Symbol.dispose]());

  const metrics = new RealMetrics({
    clock: realClock,
    prefix: options.metrics?.prefix ?? "consul",
    hostName: options.metrics?.hostName,
  });
  if (options.metrics?.rules !== undefined) metrics.filter(new MetricFilter(options.metrics.rules));
  scope.use(declareRuntimeMetrics(metrics));
  const network = new RealNetwork();
  const loopLag = scope.use(
    new LoopLagProbe(metrics.histogram("runtime.loop_lag", "Event-loop lag in milliseconds")),
  );
  const { targets } = options.metrics ?? {};
  if (
    targets !== undefined &&
    [targets.statsdAddress, targets.dogstatsdAddress, targets.statsiteAddress].some(
      (address) => address !== "",
    )
  ) {
    const style = {
      prefix: options.metrics?.prefix ?? "consul",
      hostName: options.metrics?.hostName,
    };
    metrics.setSink(
      scope.use(
        new TelemetryExporter({
          targets,
          style,
          network,
          clock: realClock,
          logger: log.logger.named("telemetry"),
          metrics,
        }),
      ),
    );
  }
  const { audit } = options;
  return {
    audit: audit && ((record) => audit(`${formatAuditRecord(record, realClock.wall())}\n`)),
    clock: realClock,
    random: new SystemRandom(),
    network,
    files: new RealFiles(),
    log,
    metrics,
    metricsView: metrics,
    loopLag,
    signals: processSignals,
    processes: new RealProcesses(),
    detached: new RealDetachedProcesses(),
    privateFiles: new RealPrivateFiles(),
    accounts: new RealAccounts(),
    limitedGroups: new RealCgroups(),
    growingFiles: new RealGrowingFiles(),
    web: new RealWebClient(),
    grpc: lazyGrpcClient,
    machine: new RealMachine(),
    usageMeter: createUsageMeter(),
    profiler: new RealProfiler(),
    setLogLevel(level) {
      printing[Symbol.dispose]();
      printing = listen(level);
    },
    setMetricRules: (rules) => metrics.filter(new MetricFilter(rules)),
  };
}

/** Loads HTTP/2 on the first call. Most agents have no gRPC checks and start faster without it. */
const lazyGrpcClient: GrpcClient = {
  call: async (request) => {
    const { RealGrpcClient } = await import("./grpc-client.ts");
    return new RealGrpcClient().call(request);
  },
};
