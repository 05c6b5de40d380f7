import { type GaugeReading, TimeSlicer } from "../lib/platform/index.ts";
import { filterInSteps } from "../lib/util/steps.ts";
import type { ServerContext } from "./context.ts";
import type { OrchestratorService } from "./orchestrator-service.ts";

/**
 * Registers the gauges that the alert rules use. Dispose of the returned handle to unregister the
 * gauges.
 */
export function registerHealthMetrics(
  context: ServerContext,
  orchestrator: OrchestratorService | undefined,
): Disposable {
  const subscription = context.platform.metrics.collect?.(async () => [
    ...listQuorumGauges(context),
    // Only the leader exports the problem gauges. Otherwise every server would raise an alert for
    // the same problem.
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
