import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { Scope } from "../util/scope.ts";
import { formatAuditRecord } from "./audit-record.ts";
import { EventLoopLagProbe } from "./event-loop/loop-lag.ts";
import { registerQueueMetrics } from "./flow/queue-metrics.ts";
import { LocalFileSystem } from "./fs/files.ts";
import { hostDisks } from "./fs/host-disks.ts";
import { LocalPrivateFileWriter } from "./fs/private-files.ts";
import { OsHostInfoProvider } from "./host-info.ts";
import type {
  EventLoopLagMonitor,
  LogLevel,
  MemoryLimits,
  MetricsReader,
  OsSignalSource,
  Platform,
  StopSignal,
} from "./interfaces.ts";
import { ProcessLogBroadcaster } from "./logging/log.ts";
import { LocalLogFileAccessor } from "./logging/log-files.ts";
import { formatLogJson, formatLogLine } from "./logging/log-format.ts";
import { MetricFilter, type MetricFilterRules } from "./metrics/metric-filter.ts";
import { MetricsRegistry } from "./metrics/metrics.ts";
import { registerRuntimeMetrics } from "./metrics/runtime-metrics.ts";
import type {
  CgroupManager,
  DetachedProcessRunner,
  GrpcClient,
  HostInfoProvider,
  LogFileAccessor,
  OutboundHttpClient,
  PrivateFileWriter,
  ProcessRunner,
  Profiler,
  UserDatabase,
} from "./net/host-interfaces.ts";
import { NodeOutboundHttpClient } from "./net/http-client.ts";
import { RealNetwork } from "./net/network.ts";
import { PasswdUserDatabase } from "./process/accounts.ts";
import { LinuxCgroupManager } from "./process/cgroups.ts";
import { OsDetachedProcessRunner } from "./process/detached.ts";
import { OsProcessRunner } from "./process/processes.ts";
import { V8Profiler } from "./profiler.ts";
import { SystemRandom } from "./random.ts";
import { TelemetryExporter, type TelemetryTargets } from "./telemetry/exporter.ts";
import { realClock } from "./time/clock.ts";
import { JobSupervisor } from "./time/jobs.ts";
import type { ResourceUsageReader } from "./usage/interfaces.ts";
import { createResourceUsageReader } from "./usage/reader.ts";

const STOP_SIGNALS: readonly StopSignal[] = ["SIGINT", "SIGTERM", "SIGHUP"];

/** This process's signals. Default handling is restored when the last listener is removed. */
const processSignals: OsSignalSource = {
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
  /** Set by a caller that has jobs before it has a platform. */
  readonly jobs?: JobSupervisor;
  readonly metrics?: {
    /** Prefix of all metric names (`telemetry.metrics_prefix`). Defaults to `consul`. */
    readonly prefix?: string;
    /**
     * The host name to insert after the prefix of gauge names in the JSON output, as Consul does.
     * Omit it if `telemetry.disable_hostname` is set.
     */
    readonly hostName?: string;
    /** Selects the metrics to record (`telemetry.prefix_filter`). Defaults to all. */
    readonly rules?: MetricFilterRules;
    /** External sinks that receive the metrics. Defaults to none. */
    readonly targets?: TelemetryTargets;
  };
}

/** The production platform, with additional services that simulations do not provide. */
export interface RealPlatform extends Platform {
  readonly metricsView: MetricsReader;
  readonly loopLag: EventLoopLagMonitor;
  readonly signals: OsSignalSource;
  readonly processes: ProcessRunner;
  readonly detached: DetachedProcessRunner;
  readonly privateFiles: PrivateFileWriter;
  readonly accounts: UserDatabase;
  readonly limitedGroups: CgroupManager;
  readonly growingFiles: LogFileAccessor;
  readonly web: OutboundHttpClient;
  readonly grpc: GrpcClient;
  readonly machine: HostInfoProvider;
  readonly usageMeter: ResourceUsageReader;
  readonly profiler: Profiler;
  /** Changes the minimum level passed to `log.write`, when `log_level` is reloaded. */
  setLogLevel(level: LogLevel): void;
  /** Replaces the metric filter, when `telemetry.prefix_filter` is reloaded. */
  setMetricRules(rules: MetricFilterRules): void;
}

/** Creates the production platform. Its timers and observers stop when `scope` closes. */
export function createRealPlatform(scope: Scope, options: RealPlatformOptions): RealPlatform {
  const log = new ProcessLogBroadcaster(realClock, "agent");
  const format = options.log.json === true ? formatLogJson : formatLogLine;
  const listen = (level: LogLevel): Disposable =>
    log.listen(level, (line) => options.log.write(`${format(line)}\n`, line.level));
  let printing = listen(options.log.level);
  scope.defer(() => printing[Symbol.dispose]());

  const { prefix = "consul", hostName, rules, targets } = options.metrics ?? {};
  const style = { prefix, hostName };
  const metrics = new MetricsRegistry({ clock: realClock, ...style });
  if (rules !== undefined) metrics.filter(new MetricFilter(rules));
  scope.use(registerRuntimeMetrics(metrics));
  registerQueueMetrics(scope, metrics);
  const network = new RealNetwork();
  const loopLag = scope.use(new EventLoopLagProbe(metrics));
  const { jobs = new JobSupervisor(realClock) } = options;
  if (targets?.statsdAddress || targets?.dogstatsdAddress || targets?.statsiteAddress) {
    const deps = { network, clock: realClock, logger: log.logger.named("telemetry") };
    metrics.setSink(scope.use(new TelemetryExporter({ ...deps, targets, style, metrics, jobs })));
  }
  const { audit } = options;
  return {
    audit: audit && ((record) => audit(`${formatAuditRecord(record, realClock.wall())}\n`)),
    clock: realClock,
    random: new SystemRandom(),
    network,
    files: new LocalFileSystem(),
    disks: hostDisks,
    log,
    metrics,
    jobs,
    memory: readMemoryLimits(),
    collectGarbage: async () => (await import("./release-memory.ts")).releaseMemory(),
    metricsView: metrics,
    loopLag,
    signals: processSignals,
    processes: new OsProcessRunner(),
    detached: new OsDetachedProcessRunner(),
    privateFiles: new LocalPrivateFileWriter(realClock),
    accounts: new PasswdUserDatabase(),
    limitedGroups: new LinuxCgroupManager(),
    growingFiles: new LocalLogFileAccessor(),
    web: new NodeOutboundHttpClient(),
    grpc: lazyGrpcClient,
    machine: new OsHostInfoProvider(),
    usageMeter: createResourceUsageReader(),
    profiler: new V8Profiler(),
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
    const { RealGrpcClient } = await import("./net/grpc-client.ts");
    return new RealGrpcClient().call(request);
  },
};

/** Returns the memory limits of this process. */
function readMemoryLimits(): MemoryLimits {
  // Without a cgroup limit, Node reports 0, `undefined` or a huge number, depending on its version.
  const cgroupBytes = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  return {
    heapBytes: getHeapStatistics().heap_size_limit,
    totalBytes: Math.min(totalmem(), cgroupBytes),
  };
}
