export { CURRENT_VERSION_LINK } from "./atomic-directory.ts";
export { moveToHelperCgroup } from "./cgroups.ts";
export { realClock } from "./clock.ts";
export { onClockJump, WallClockMonitor } from "./clock-jumps.ts";
export { ConnectError } from "./connect-error.ts";
export {
  type ConnectionOwner,
  getConnectionOwner,
  SUPPORTS_SOCKET_OWNER_LOOKUP,
} from "./connection-owner.ts";
export { getNextCronTime, requiresBothCronDays } from "./cron.ts";
export { Deadline } from "./deadline.ts";
export { deriveUid } from "./derive-uid.ts";
export {
  connectToHost,
  createTimeoutSignal,
  describeDialError,
  formatAddress,
  getSystemErrorCode,
  type HostPort,
  loadSystemCas,
  parseAddress,
  Timer,
  withSecurityLevelZero,
} from "./dial/index.ts";
export { runAsDirectoryOwner } from "./directory-owner.ts";
export { DiskSpaceGuard, getDiskReserveBytes } from "./disk-space.ts";
export type * from "./engine-transport.ts";
export { requireInPath } from "./executable.ts";
export { measureDiskSpace } from "./files.ts";
export { createFrameSocket } from "./frame-socket.ts";
export { tuneGarbageCollector } from "./garbage-collector.ts";
export { parseGoAddress } from "./go-address.ts";
export {
  formatFixedWidthNanoTime,
  formatGoJsonTime,
  formatGoTime,
  parseJsonTime,
  parseLocalTime,
  parseRfc3339Time,
} from "./go-time.ts";
export type * from "./host-interfaces.ts";
export { formatHttpDate, parseHttpDate } from "./http-date.ts";
export { paceHttpsHandshakes } from "./https-handshakes.ts";
export { InputQueue, inputQueue } from "./input-queue.ts";
export type * from "./interfaces.ts";
export {
  encodeJsonList,
  gzipJsonStream,
  indentJsonStream,
  type JsonListFormat,
  type JsonStream,
  sendJsonStream,
  writeChunk,
} from "./json-stream.ts";
export { enableTcpKeepAlive } from "./keep-alive.ts";
export { MAX_LOG_COMPACTION_BYTES, WRITE_WINDOW_BYTES } from "./limits.ts";
export { deferListStep, getListBudget } from "./list-budget.ts";
export { formatLogJson, formatLogLine } from "./log-format.ts";
export type { MetricFilterRules } from "./metric-filter.ts";
export { dumpMetricsOnSignal } from "./metrics-dump.ts";
export { dialInNamespace, type NamespacedDialTarget } from "./namespace-dial.ts";
export { NamespaceNetwork } from "./namespace-network.ts";
export { RealNetwork } from "./network.ts";
export { runPageStep, runPageSteps, streamPages } from "./page-scheduler.ts";
export { ProcessPauseTracker } from "./pause-tracker.ts";
export { getDelayUntilNextPeriodMs } from "./period-delay.ts";
export { type ProbeRequest, probeHttp2, probeTls, probeUdp } from "./probes.ts";
export { BOOT_ID_PATH } from "./process-identity.ts";
export { getCurrentProcessInfo } from "./process-info.ts";
export { withoutAdminCapabilities } from "./process-launch.ts";
export { formatProcessMetrics } from "./process-metrics.ts";
export { sendSignal } from "./process-table.ts";
export { signalGroup, startProcess } from "./processes.ts";
export { SystemRandom } from "./random.ts";
export { createRealPlatform, type RealPlatform, type RealPlatformOptions } from "./real.ts";
export { RecurringTask } from "./recurring.ts";
export { isLargeBody, readBoundedBody } from "./request-bodies.ts";
export { onClientGone, RequestQueue } from "./request-queue.ts";
export { sleepUnlessAborted } from "./sleep.ts";
export { ensureSocketRelay } from "./socket-relay.ts";
export { createStallLogger } from "./stall-log.ts";
export {
  startStandbyServer,
  stopStandbyServer,
} from "./standby-server.ts";
export { TailBuffer } from "./tail-buffer.ts";
export { getSharedBudget, TickBudget, TimeSlicer, waitForTimeSlice } from "./time-slicer.ts";
export {
  getCertificateValidity,
  TlsContext,
  type TlsContextOptions,
  type TlsPeer,
} from "./tls-context.ts";
export { openUnixDatagramSocket, type UnixDatagramSocket } from "./unix-datagram.ts";
export { isSocketMissing, listenOnUnixSocket, type UnixSocketPermissions } from "./unix-socket.ts";
export { computeWorkingSetBytes } from "./usage/cgroup.ts";
export type * from "./usage/interfaces.ts";
