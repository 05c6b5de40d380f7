import type { GaugeReading } from "../lib/platform/index.ts";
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
    ...(context.leadership.isLeader ? await listProblemGauges(orchestrator) : []),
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
  orchestrator: OrchestratorService | undefined,
): Promise<readonly GaugeReading[]> {
  const { problems = [] } = (await orchestrator?.summarize()) ?? {};
  return problems
    .filter(({ Service }) => Service !== "")
    .map(({ Service, Code }) => ({
      name: "service.problem",
      help: "1 while a service has the problem with this code",
      labels: { service: Service, code: Code },
      value: 1,
    }));
}
