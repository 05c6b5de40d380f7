import { type GaugeReading, TimeSlicer } from "../lib/platform/index.ts";
import { filterInSteps } from "../lib/util/steps.ts";
import { PROBLEM_CODES } from "../model/index.ts";
import type { ServerContext } from "./context.ts";
import type { LeaderDeps } from "./endpoints/table.ts";
import { listClusterProblems } from "./overview/overview.ts";
import { getLocalEvidence, listStoreProblems } from "./overview/store-health.ts";
import type { OrchestratorService } from "./workloads/orchestrator-service.ts";

/**
 * Registers the gauges that the alert rules use. Dispose of the returned handle to unregister the
 * gauges.
 */
export function registerHealthMetrics({
  context,
  orchestrator,
  keyExpiry,
}: Pick<LeaderDeps, "context" | "orchestrator" | "keyExpiry">): Disposable {
  const subscription = context.platform.metrics.collect?.(async () => [
    ...listQuorumGauges(context),
    ...listKeyGauges(context, context.leadership.isLeader ? keyExpiry.getOverdueMs() : 0),
    // Only the leader exports the problem gauges. Otherwise every server would raise an alert for
    // the same problem.
    ...(context.leadership.isLeader ? await countProblems(context, orchestrator) : []),
    ...(context.leadership.isLeader ? await listProblemGauges(context, orchestrator) : []),
  ]);
  return { [Symbol.dispose]: () => subscription?.[Symbol.dispose]() };
}

function listQuorumGauges({ raft }: ServerContext): readonly GaugeReading[] {
  const { leader, configuration } = raft.status();
  return [
    {
      name: "server.has_leader",
      help: "1 if this server knows a leader, else 0",
      labels: {},
      value: leader === undefined ? 0 : 1,
    },
    {
      name: "server.voters",
      help: "Voters in the Raft configuration",
      labels: {},
      value: configuration.servers.filter(({ suffrage }) => suffrage === "voter").length,
    },
  ];
}

function listKeyGauges({ state }: ServerContext, overdueMs: number): readonly GaugeReading[] {
  const { keyTimers, history } = state.tables;
  return [
    {
      name: "kv.expiry.keys",
      help: "Keys that have a lifetime",
      labels: {},
      value: keyTimers.rows.size,
    },
    {
      name: "kv.expiry.overdue_seconds",
      help: "On the leader, how long the oldest expired key has waited for its deletion",
      labels: {},
      value: overdueMs / 1_000,
    },
    {
      name: "kv.history.size_bytes",
      help: "Size of the retained history of keys",
      labels: {},
      value: history.rows.bytesUnder(""),
    },
  ];
}

/** Counts the problems that `kvorum status` counts, by code and by severity. */
async function countProblems(
  context: ServerContext,
  orchestrator: OrchestratorService | undefined,
): Promise<readonly GaugeReading[]> {
  const problems = await listClusterProblems(context, orchestrator);
  const current = problems.filter(({ Recovered }) => Recovered !== true);
  const bySeverity = { critical: 0, warning: 0 };
  // The alert on this series must not fire during a rolling change.
  for (const { Severity, InGracePeriod } of current) if (!InGracePeriod) bySeverity[Severity] += 1;
  const ofStore = listStoreProblems(context, getLocalEvidence(context));
  const byCode = new Map(PROBLEM_CODES.map((code) => [code, 0]));
  for (const { Code } of current) byCode.set(Code, (byCode.get(Code) ?? 0) + 1);
  // `status` shows a dead server as `node-down`, but existing alerts expect it in this series too.
  const unhealthy = [...ofStore, ...current].filter(({ Code }) => Code === "server-unhealthy");
  byCode.set("server-unhealthy", new Set(unhealthy.map(({ Node }) => Node)).size);
  return [
    ...[...byCode].map(([code, value]) => ({
      name: "store.problems",
      help: "Current problems with this code",
      labels: { code },
      value,
    })),
    ...Object.entries(bySeverity).map(([severity, value]) => ({
      name: "problems",
      help: "Current problems with this severity",
      labels: { severity },
      value,
    })),
  ];
}

async function listProblemGauges(
  { platform }: ServerContext,
  orchestrator: OrchestratorService | undefined,
): Promise<readonly GaugeReading[]> {
  const {
    problems = [],
    backups = [],
    certificateExpiries = [],
  } = (await orchestrator?.summarize()) ?? {};
  const ofServices = await new TimeSlicer(platform.clock).drive(
    filterInSteps(problems, ({ Service }) => Service !== ""),
  );
  const services = ofServices.map(({ Service, Code }) => ({
    name: "service.problem",
    help: "1 while a service has the problem with this code",
    labels: { service: Service, code: Code },
    value: 1,
  }));
  const volumes = backups.flatMap(({ volume, savedAt, isMissed }) => [
    {
      name: "volume.backup.missed",
      help: "1 if a volume's scheduled backup has failed or is late, else 0",
      labels: { volume },
      value: Number(isMissed),
    },
    {
      name: "volume.backup.age_seconds",
      help: "Age of a volume's last backup, or of the volume if it has none",
      labels: { volume },
      value: Math.max(0, Math.floor((platform.clock.wall() - savedAt) / 1000)),
    },
  ]);
  const certificates = [...certificateExpiries].map(([secret, expiresAt]) => ({
    name: "route.certificate.expiry_seconds",
    help: "Seconds until the certificate in a route's secret expires",
    labels: { secret },
    value: Math.floor((expiresAt - platform.clock.wall()) / 1000),
  }));
  return [...services, ...volumes, ...certificates];
}
