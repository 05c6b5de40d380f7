import { RecurringTask, WallClockMonitor } from "../../lib/platform/index.ts";
import { assertNever } from "../../lib/util/assert.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { SAFE_TO_REPEAT } from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";
import { bootstrapConfigEntries } from "../endpoints/config-entries.ts";
import { abortAbandonedRestore } from "../endpoints/snapshot.ts";
import type { LeaderDeps } from "../endpoints/table.ts";
import { HistoryTrimmer } from "../history/trimmer.ts";
import type { ServerOptions } from "../interfaces.ts";
import { CATALOG_TOMBSTONE_GC_INTERVAL_MS, CATALOG_TOMBSTONE_TTL_MS } from "../limits.ts";
import { OnDemandNotifier } from "../notifications.ts";
import type { StateEvent } from "../state/index.ts";
import { VerificationCoordinator } from "../verification/coordinator.ts";
import { createOrchestratorContext } from "../workloads/orchestrator.ts";
import { startAclMaintenance } from "./access.ts";
import { AclReplicator } from "./acl-replication.ts";
import { ServerAddressUpdater } from "./addresses.ts";
import { Autopilot } from "./autopilot.ts";
import { CoordinateUpdateBatcher } from "./coordinate-batch.ts";
import { type FileRestorer, loadInitialSnapshot } from "./initial-snapshot.ts";
import { KeyExpiry } from "./key-expiry.ts";
import { MemberReconciler } from "./reconcile-members.ts";
import { SessionTimers } from "./session-ttl.ts";
import { LeaderTaskRunner } from "./tasks.ts";
import { TombstoneGc } from "./tombstone-gc.ts";

/**
 * Creates the leader's background tasks and subscribes them to state events. They run while this
 * server is the leader.
 */
export function startLeaderTasks(
  context: ServerContext,
  {
    hub,
    rpc,
    members: pool,
    orchestrator: createOrchestrator,
    datacenters,
    notifications,
  }: ServerOptions,
  scope: Scope,
  restoreFile: FileRestorer,
): Omit<LeaderDeps, "streams"> {
  const orchestrator = createOrchestrator?.(createOrchestratorContext(context, pool));
  const notifier = new OnDemandNotifier(context, orchestrator, notifications);
  notifier.runWhenNeeded(scope, (loaded) => loaded.watchQuorum(scope.signal));
  const replicator = new AclReplicator(context, datacenters);
  const timers = new SessionTimers(context, rpc.deadlines);
  const tombstones = new TombstoneGc(context);
  const keyExpiry = new KeyExpiry(context);
  const autopilot = new Autopilot(context);
  const verification = new VerificationCoordinator(context);
  const addresses = new ServerAddressUpdater(context);
  const members = new MemberReconciler(context);
  const coordinates = new CoordinateUpdateBatcher(context);
  const trimmer = new HistoryTrimmer(context);
  const dispatch = (event: StateEvent): void => {
    switch (event.kind) {
      case "session-created":
        return timers.reset(event.session);
      case "session-ended":
        return timers.cancel(event.id);
      case "token-task-changed":
        return timers.checkTask(event.taskId);
      case "tombstone":
        return tombstones.hint(event.index);
      case "key-timer":
        return keyExpiry.recordWrite();
      case "expiry-clock":
        return keyExpiry.setClock(event.clockMs, event.clockId);
      case "lock-freed":
        return; // `StateEventPublisher` tracks lock delays on every server.
      case "happened":
        return; // handled by the journal
      case "checkpoint":
        return; // `ReplicaVerifier` handles it on every server.
      case "restored":
        return; // A restore restarts all leader tasks; see below.
      default:
        return assertNever(event);
    }
  };
  scope.use(hub.onEvents((events) => events.forEach(dispatch)));
  let restoredInTerm: number | undefined;
  const leaderTasks = scope.use(
    new LeaderTaskRunner(context, [
      { name: "cluster version", start: (term) => context.logVersions.start(term) },
      { name: "quota", start: (term) => context.quota.start(term) },
      { name: "restores", start: () => abortAbandonedRestore(context) },
      { name: "first restore", start: (term) => loadInitialSnapshot(context, term, restoreFile) },
      { name: "session timers", start: (term) => timers.start(term) },
      { name: "tombstones", start: (term) => tombstones.start(term) },
      { name: "key expiry", start: (term) => keyExpiry.start(term) },
      { name: "removals", start: (term) => startRemovalTombstoneGc(context, term) },
      { name: "history", start: (term) => trimmer.start(term) },
      { name: "addresses", start: (term) => addresses.start(term) },
      { name: "coordinates", start: (term) => coordinates.start(term) },
      { name: "consumers", start: (term) => context.consumers.start(context, term) },
      { name: "usage", start: (term) => term.defer(() => context.usage.clear()) },
      {
        name: "members",
        start: (term) => members.start(term, restoredInTerm === context.raft.status().term),
      },
      { name: "autopilot", start: (term) => autopilot.start(term) },
      { name: "verification", start: (term) => verification.start(term) },
      {
        name: "notifications",
        start: (term) => notifier.runWhenNeeded(term, (loaded) => loaded.lead(term.signal)),
      },
      {
        name: "access control",
        start: (term) =>
          startAclMaintenance(context, term, restoredInTerm === context.raft.status().term),
      },
      ...((context.settings.bootstrapConfigEntries ?? []).length === 0
        ? []
        : [
            {
              name: "config entries",
              start: () => bootstrapConfigEntries(context),
            },
          ]),
      { name: "replication of access control", start: (term) => replicator.start(term) },
      ...(orchestrator === undefined
        ? []
        : [
            {
              name: "orchestrator",
              start: (term: Scope) => orchestrator.start(term),
            },
          ]),
    ]),
  );
  scope.use(
    hub.onReplaced(() => {
      if (leaderTasks.term !== undefined) restoredInTerm = context.raft.status().term;
      tombstones.reset();
      keyExpiry.setClock();
      leaderTasks.restart();
    }),
  );
  return {
    context,
    leaderTasks,
    timers,
    keyExpiry,
    autopilot,
    verification,
    coordinates,
    orchestrator,
    replicator,
    notifier,
    trimmer,
  };
}

/**
 * Periodically deletes expired records of catalog removals. Uses a Raft command so that all servers
 * delete the same records. It waits for one interval after an election or a jump of the clock, so
 * that a clock that is briefly ahead deletes none.
 */
function startRemovalTombstoneGc(context: ServerContext, term: Scope): void {
  const { clock } = context.platform;
  const wallClock = new WallClockMonitor(clock);
  const loop = new RecurringTask({
    clock,
    job: context.platform.jobs.add({ name: "catalog tombstone cleanup" }),
    run: async () => {
      const before = clock.wall() - CATALOG_TOMBSTONE_TTL_MS;
      const oldest = context.state.oldestRemoval();
      const isOver = wallClock.createExpiryTest(CATALOG_TOMBSTONE_GC_INTERVAL_MS);
      if (
        oldest !== undefined &&
        oldest < before &&
        isOver(oldest, oldest + CATALOG_TOMBSTONE_TTL_MS)
      )
        await propose(context, "catalog.reap", { before }, SAFE_TO_REPEAT);
    },
    pauseMs: () => CATALOG_TOMBSTONE_GC_INTERVAL_MS,
    failed: (error) =>
      context.logger.warn("Failed to delete expired catalog removal records", { error }),
  });
  term.use(loop).next(0);
}
