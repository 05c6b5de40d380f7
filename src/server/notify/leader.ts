import { type Logger, sleepUnlessAborted, TimeSlicer } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { ReceiverRow, ReportedProblem } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { listClusterProblems } from "../overview/overview.ts";
import type { OrchestratorService } from "../workloads/orchestrator-service.ts";
import { CourierPool } from "./couriers.ts";
import {
  MAX_SCAN_INTERVAL_MS,
  MAX_SCAN_PAUSE_MS,
  MIN_SCAN_INTERVAL_MS,
  SCAN_PAUSE_MULTIPLIER,
} from "./limits.ts";
import { addLogLines } from "./log-lines.ts";
import type { MessageSender } from "./sender.ts";
import { listSightings, type Sighting } from "./sightings.ts";
import { listActiveSilences, recordFailure, writeNotices } from "./store.ts";

/** Scans for problems and notifies the receivers, until the leadership term ends. */
export async function notifyAsLeader(
  context: ServerContext,
  deps: { readonly orchestrator: OrchestratorService | undefined; readonly sender: MessageSender },
  signal: AbortSignal,
): Promise<void> {
  const { state, raft } = context;
  const { clock } = context.platform;
  const logger = context.logger.named("notify");
  let problems: readonly ReportedProblem[] = [];
  const readLogTail = async (problem: ReportedProblem): Promise<readonly string[]> =>
    deps.orchestrator?.readLogTail?.(problem, (...event) => context.pools.fireEvent(...event)) ??
    [];
  await using couriers = new CourierPool({
    clock,
    logger,
    listNotices: (receiver) => state.notifications.listNotices(receiver),
    async writeNotices(receiver, changes) {
      const includesLogs = state.notifications.findReceiver(receiver)?.spec.includesLogs;
      const notices = includesLogs ? await addLogLines(changes, problems, readLogTail) : changes;
      await writeNotices(context, receiver, notices);
    },
    recordFailure: (receiver, error) => recordFailure(context, receiver, error),
    async send({ spec }, notices) {
      // A leader that is cut off must not repeat its successor's messages, or send a heartbeat.
      await raft.readBarrier();
      return deps.sender.send(spec, notices, signal);
    },
  });
  let logged: ReadonlyMap<string, string> = new Map();
  const scan = async (): Promise<void> => {
    // `quorum.ts` reports a stall. Heartbeats stop, so that an outside monitor notices it too.
    if (context.replication.getHealth()?.isStalled === true) return;
    const needsProblems = state.notifications
      .listReceivers()
      .some(({ spec }) => spec.type !== "heartbeat");
    problems = needsProblems ? await listClusterProblems(context, deps.orchestrator) : [];
    const {
      unavailable,
      updating,
      nodes = [],
    } = (needsProblems && (await deps.orchestrator?.summarize())) || {};
    const slices = new TimeSlicer(clock);
    const sightings = await slices.drive(listSightings(problems));
    if (signal.aborted) return;
    logged = needsProblems ? await slices.drive(logChanges(logger, logged, sightings)) : new Map();
    if (signal.aborted) return;
    const receivers = state.notifications.listReceivers();
    const silences = listActiveSilences(context);
    couriers.advance(receivers, {
      now: clock.now(),
      wall: clock.wall(),
      sightings,
      silences,
      unavailable,
      updating,
      restarting: new Set(
        nodes.flatMap((node) => (node.Condition === "restarting" ? node.Name : [])),
      ),
    });
  };
  const job = context.platform.jobs.add({ name: "notifications", signal });
  while (!signal.aborted) {
    const startedAt = clock.now();
    await job.run(scan).catch((error: unknown) => {
      crashOnBug(error);
      logger.error("Failed to look for problems; retrying", { error: getErrorMessage(error) });
    });
    const intervalMs = getScanIntervalMs(state.notifications.listReceivers());
    const minPauseMs = (clock.now() - startedAt) * SCAN_PAUSE_MULTIPLIER;
    await sleepUnlessAborted(
      clock,
      Math.max(intervalMs, Math.min(minPauseMs, MAX_SCAN_PAUSE_MS)),
      signal,
    );
  }
}

function getScanIntervalMs(receivers: readonly ReceiverRow[]): number {
  const intervals = receivers.map(({ spec }) => spec.delayMs / 10);
  return Math.max(MIN_SCAN_INTERVAL_MS, Math.min(MAX_SCAN_INTERVAL_MS, ...intervals));
}

/** Logs the problems that have started or ended, and returns the current headlines by ID. */
function* logChanges(
  logger: Logger,
  before: ReadonlyMap<string, string>,
  sightings: readonly Sighting[],
): Generator<void, ReadonlyMap<string, string>> {
  const current = new Map<string, string>();
  for (const { problem, isActive } of sightings) {
    const { id, headline } = problem;
    if (isActive && !before.has(id)) logger.warn("Problem started", { id, problem: headline });
    if (isActive || before.has(id)) current.set(id, headline);
    yield;
  }
  for (const [id, problem] of before) {
    if (!current.has(id)) logger.info("Problem ended", { id, problem });
    yield;
  }
  return current;
}
