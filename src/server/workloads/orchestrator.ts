import { findRecoveryEpoch } from "../../cluster/raft/index.ts";
import { probeMachine } from "../../lib/platform/index.ts";
import { CowTree } from "../../lib/util/collections/cow-tree.ts";
import { isQuotaError } from "../../lib/util/errors.ts";
import {
  DESCRIPTION_REQUEST_EVENT,
  labelUpkeep,
  NEUTRAL_WRITE,
  SAFE_TO_REPEAT,
  type WriteLabel,
} from "../../model/index.ts";
import {
  WORKLOAD_TABLES,
  type WorkloadChange,
  type WorkloadWriteResult,
} from "../../model/workload/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { EarlyFailureDetector } from "../early-failure-detector.ts";
import type { MemberSource } from "../interfaces.ts";
import { recordServerLoss } from "../leader/server-losses.ts";
import { SERVER_UNRESPONSIVE_THRESHOLD_MS } from "../limits.ts";
import { WatchSet } from "../state/index.ts";
import { isOrchestratorInUse } from "./activation.ts";
import { commitPlan } from "./commit-plan.ts";
import { rotateGossipKey } from "./endpoints/gossip-keys.ts";
import type { OrchestratorContext } from "./orchestrator-service.ts";

const PLANNED_TABLES = WORKLOAD_TABLES.filter((table) => table !== "resources");

/** Adapts the server's context to the interface that the orchestrator uses. */
export function createOrchestratorContext(
  context: ServerContext,
  pool: MemberSource | undefined,
): OrchestratorContext {
  const { platform, raft, state, settings, leadership, members } = context;
  const lost = new EarlyFailureDetector(
    pool,
    platform.clock,
    () =>
      [...state.workloads.view().nodes.entries()].flatMap(([, { agentId, status }]) =>
        status.state === "down" ? [] : [agentId],
      ),
    // A cluster that uses only the store has no nodes, and needs no probes of machines.
    async (address) =>
      state.workloads.view().nodes.size > 0 && probeMachine(platform.network, address),
  );
  return {
    platform,
    logger: context.logger.named("orchestrator"),
    datacenter: settings.datacenter,
    agentId: settings.id,
    usage: context.usage,
    checkMayRunWorkloads: settings.checkMayRunWorkloads,
    view: () => state.workloads.view(),
    getRecoveryEpoch: () => findRecoveryEpoch(raft.status().configuration),
    stateGeneration: () => state.generation,
    onceChanged: (changed, tables = PLANNED_TABLES) => {
      const watch = new WatchSet();
      state.workloads.watch(watch, ...tables);
      return watch.wait(changed);
    },
    write: (batch, options) => {
      const write = (changes: readonly WorkloadChange[]) => writeChanges(context, changes, options);
      return options.atomic ? write(batch) : writeWithDistinctVersions(batch, write);
    },
    commitPlan: (steps, epoch) => commitPlan(context, steps, epoch),
    report: async (reports) => {
      const batch = { reports, at: platform.clock.wall(), epoch: state.epoch };
      return unwrapWriteOutcome(await propose(context, "swarm.report", batch, SAFE_TO_REPEAT));
    },
    rotateGossipKey: () => rotateGossipKey(context),
    isInUse: () => isOrchestratorInUse(state),
    *listLockedKeys() {
      const locked = CowTree.from(state.tables.kv.by.session.freeze());
      for (const [, entry] of locked.entries()) yield entry;
    },
    describeMembers: () =>
      context.usage.descriptions.read(members.members(), platform.clock, () =>
        context.pools.fireEvent(DESCRIPTION_REQUEST_EVENT, new Uint8Array()),
      ),
    members: () => lost.markLost(members.members()),
    onMembersChanged: (listener) => lost.onChange(listener),
    fireEvent: (name, payload) => context.pools.fireEvent(name, payload),
    unresponsiveServers: () =>
      new Set(
        raft
          .status()
          .peers.flatMap(({ id, lastContactMs = Number.POSITIVE_INFINITY }) =>
            lastContactMs > SERVER_UNRESPONSIVE_THRESHOLD_MS ? [id] : [],
          ),
      ),
    hasRoom: (change, label, count) => context.quota.hasRoom(change, label, count),
    removeServer: async (agentId) => {
      const server = raft.status().configuration.servers.find(({ id }) => id === agentId);
      if (server === undefined || server.id === settings.id) return;
      const member = context.members.servers().find(({ id }) => id === server.id);
      if (member?.status === "failed") await recordServerLoss(context, server);
      await raft.changeMembership({ kind: "remove", id: server.id });
    },
    leader: () => leadership.view.leader?.id,
  };
}

/**
 * Writes a batch. If the quota refuses a non-atomic batch, writes the changes that fit before it
 * rejects, so that one growing workload cannot prevent the others from being maintained.
 */
async function writeChanges(
  context: ServerContext,
  changes: readonly WorkloadChange[],
  {
    atomic,
    origin = SAFE_TO_REPEAT,
    label = labelLeaderChange,
  }: Parameters<OrchestratorContext["write"]>[1],
): Promise<WorkloadWriteResult> {
  const at = context.platform.clock.wall();
  const write = async (batch: readonly WorkloadChange[]): Promise<WorkloadWriteResult> =>
    unwrapWriteOutcome(
      await context.restoreFence.pass(() =>
        propose(
          context,
          "swarm.write",
          { changes: batch, whole: atomic, at },
          origin,
          batch.map(label),
        ),
      ),
    );
  try {
    return await write(changes);
  } catch (error) {
    if (atomic || !isQuotaError(error)) throw error;
    const steps = changes.map((change) => [[{ change, label: label(change) }]]);
    const fitting = context.quota
      .trimToFit(steps)
      .flat(2)
      .map(({ change }) => change);
    if (fitting.length === changes.length) return write(changes);
    if (fitting.length > 0) await write(fitting);
    throw error;
  }
}

function labelLeaderChange({ table, seen = 0 }: WorkloadChange): WriteLabel {
  return seen === 0 ? labelUpkeep("cluster", table) : NEUTRAL_WRITE;
}

/**
 * Writes a non-atomic batch in order, as log entries that each change at most one Kubernetes object
 * of a kind. An object's `resourceVersion` is the index of its entry, and a watch covers one kind,
 * so a watch can resume after any event. Raft still replicates and syncs the entries together.
 */
export async function writeWithDistinctVersions(
  changes: readonly WorkloadChange[],
  write: (changes: readonly WorkloadChange[]) => Promise<WorkloadWriteResult>,
): Promise<WorkloadWriteResult> {
  const starts = findEntryStarts(changes);
  const results = await Promise.all(
    starts.map(async (start, entry) => {
      const { index, conflicts } = await write(changes.slice(start, starts[entry + 1]));
      return { index, conflicts: conflicts.map(({ at, why }) => ({ at: start + at, why })) };
    }),
  );
  return {
    index: results.at(-1)?.index ?? 0,
    conflicts: results.flatMap(({ conflicts }) => conflicts),
  };
}

/** Returns the position of the first change of each log entry. */
function findEntryStarts(changes: readonly WorkloadChange[]): readonly number[] {
  const starts = [0];
  const kinds = new Set<string>();
  for (const [at, change] of changes.entries()) {
    if (change.table !== "resources") continue;
    const id = "put" in change ? change.put.id : change.delete;
    const kind = id.slice(0, id.indexOf("/"));
    if (kinds.has(kind)) {
      starts.push(at);
      kinds.clear();
    }
    kinds.add(kind);
  }
  return starts;
}
