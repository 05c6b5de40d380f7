export { msUntilNextPeriod } from "./aligned.ts";
export { CURRENT_VERSION_LINK } from "./atomic-directory.ts";
export { realClock } from "./clock.ts";
export { ConnectError } from "./connect-error.ts";
export {
  type ConnectionOwner,
  getConnectionOwner,
  REPORTS_CONNECTION_OWNERS,
} from "./connection-owner.ts";
export { nextCronTime } from "./cron.ts";
export { Deadline } from "./deadline.ts";
export {
  connectTo,
  createTimeoutSignal,
  describeDialError,
  formatAddress,
  getSystemErrorCode,
  type HostPort,
  parseAddress,
  Timer,
  withSecurityLevelZero,
} from "./dial/index.ts";
export { runAsDirectoryOwner } from "./directory-owner.ts";
export { parseGoAddress } from "./go-address.ts";
export {
  goJsonTime,
  goNanoTime,
  goTime,
  parseJsonTime,
  parseLocalTime,
  parseTime,
} from "./go-time.ts";
export type * from "./host-interfaces.ts";
export { httpDate } from "./http-date.ts";
export type * from "./interfaces.ts";
export { enableTcpKeepAlive } from "./keep-alive.ts";
export { formatLogJson, formatLogLine, isLevelAtLeast } from "./log-format.ts";
export { ProcessPauseTracker } from "./lost-time.ts";
export type { MetricRules } from "./metric-filter.ts";
export { dumpMetricsOnSignal } from "./metrics-dump.ts";
export { dialInNamespace, type NamespaceTarget } from "./namespace-dial.ts";
export { NamespaceNetwork } from "./namespace-network.ts";
export { pause } from "./pause.ts";
export { type ProbeRequest, probeHttp2, probeTls, probeUdp } from "./probes.ts";
export { getCurrentProcessInfo } from "./process-info.ts";
export { startProcess } from "./processes.ts";
export { createRealPlatform, type RealPlatform, type RealPlatformOptions } from "./real.ts";
export { type RecurringOptions, RecurringTask } from "./recurring.ts";
export { ensureSocketRelay } from "./socket-relay.ts";
export {
  type StandbyServerOptions,
  startStandbyServer,
  stopStandbyServer,
} from "./standby-server.ts";
export {
  getCertificateValidity,
  TlsContext,
  type TlsContextOptions,
  type TlsPeer,
} from "./tls-context.ts";
export { openUnixDatagramSocket, type UnixDatagramSocket } from "./unix-datagram.ts";
export { isSocketMissing, listenAtPath, type SocketAccess } from "./unix-socket.ts";
export { getWorkingSet } from "./usage/cgroup.ts";
export type * from "./usage/interfaces.ts";
