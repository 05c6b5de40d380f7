import {
  formatAddress,
  probeMachine,
  sleepUnlessAborted,
  TimeSlicer,
} from "../../lib/platform/index.ts";
import { raceWithAbortSignal } from "../../lib/util/async/abort.ts";
import { mapConcurrently } from "../../lib/util/async/concurrency-limiter.ts";
import { stripPrefixLength } from "../../lib/util/net/subnet.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { NodeRow, TaskRow } from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import { runControlLoop } from "./control-loop.ts";
import {
  findUnattendedNodes,
  isWorking,
  listCutOffBackends,
  omitStoreMetadata,
} from "./plan/index.ts";

const JOB_NAME = "machine probes";
const PROBE_INTERVAL_MS = 1_000;
/** These probes take about as long as gossip needs to detect a failed agent. */
const MAX_MISSED_PROBES = 3;
/** Each probe holds a socket. */
const MAX_CONCURRENT_PROBES = 256;
/** The port to probe if gossip has forgotten the agent. It is normally open between the nodes. */
const DEFAULT_GOSSIP_PORT = 8301;
/** The discard port. A container normally refuses it, so its program sees no probe. */
const BACKEND_PROBE_PORT = 9;

/**
 * Probes the machines that run tasks without their agent, and records when one of them, or all of
 * its cut-off backends, stop answering. That result stands until the agent returns, because a
 * machine that answers again has probably rebooted without its containers. Runs until the
 * leadership term ends.
 */
export function watchUnattendedMachines(context: OrchestratorContext, term: Scope): void {
  const { clock } = context.platform;
  term.spawn(JOB_NAME, async (signal) => {
    /** The number of consecutive unanswered probes, by node ID. */
    let misses = new Map<string, number>();
    const reachedBackends = new Set<string>();
    const reconcile = async (): Promise<number> => {
      const view = context.view();
      const unattended = await new TimeSlicer(clock).drive(findUnattendedNodes(view));
      const nodes = unattended.filter(({ id }) => view.tasksOfNode(id).some(isWorking));
      if (nodes.length === 0) {
        misses.clear();
        reachedBackends.clear();
        return Number.POSITIVE_INFINITY;
      }
      const probes = Promise.all([
        listSilentNodes(context, nodes, signal),
        listNodesWithEndedBackends(context, nodes, reachedBackends, signal),
      ]);
      const silent = [...new Set((await raceWithAbortSignal(probes, signal)).flat())];
      misses = new Map(silent.map(({ id }) => [id, (misses.get(id) ?? 0) + 1]));
      for (const node of silent)
        if (!signal.aborted && (misses.get(node.id) ?? 0) >= MAX_MISSED_PROBES)
          await recordSilence(context, node);
      // Pause here, because a change to any node would cut the control loop's own pause short.
      await sleepUnlessAborted(clock, PROBE_INTERVAL_MS, signal);
      return 0;
    };
    await runControlLoop(context, signal, { name: JOB_NAME, tables: ["nodes"], reconcile });
  });
}

/** Probes each node's machine once, and returns the nodes that did not answer. */
async function listSilentNodes(
  context: OrchestratorContext,
  nodes: readonly NodeRow[],
  signal: AbortSignal,
): Promise<readonly NodeRow[]> {
  const addresses = new Map<string, string>(
    context.members().map(({ id, address }) => [id, address]),
  );
  const answers = await mapConcurrently(
    nodes,
    MAX_CONCURRENT_PROBES,
    async ({ agentId, status }) => {
      const address = addresses.get(agentId) ?? formatAddress(status.address, DEFAULT_GOSSIP_PORT);
      return !signal.aborted && probeMachine(context.platform.network, address);
    },
  );
  return nodes.filter((_, at) => !answers[at]);
}

/**
 * Probes each cut-off backend once, and returns the nodes on which all of them have fallen silent.
 * `reached` collects the tasks that have answered. The silence of any other task proves nothing,
 * because a firewall or the node's stale routes may be the cause.
 */
async function listNodesWithEndedBackends(
  context: OrchestratorContext,
  nodes: readonly NodeRow[],
  reached: Set<string>,
  signal: AbortSignal,
): Promise<readonly NodeRow[]> {
  const backends = listCutOffBackends(context.view());
  const reachedEarlier = new Set(reached);
  reached.clear();
  const endedNodeIds = new Set(backends.map(({ nodeId }) => nodeId));
  await mapConcurrently(backends, MAX_CONCURRENT_PROBES, async (task) => {
    const address = signal.aborted ? undefined : findBackendAddress(context, task);
    const answers =
      address !== undefined && (await probeMachine(context.platform.network, address));
    if (answers || (address !== undefined && reachedEarlier.has(task.id))) reached.add(task.id);
    if (answers || !reached.has(task.id)) endedNodeIds.delete(task.nodeId);
  });
  return nodes.filter(({ id }) => endedNodeIds.has(id));
}

/** Returns a task's address on a network that this server's node has joined, if there is one. */
function findBackendAddress(context: OrchestratorContext, task: TaskRow): string | undefined {
  const { networks, nodes } = context.view();
  for (const { networkId, addresses } of task.networks) {
    const members = networks.get(networkId)?.containers ?? [];
    const hasJoined = members.some(
      ({ isNode, nodeId }) => isNode && nodes.get(nodeId)?.agentId === context.agentId,
    );
    // The node's link carries only IPv4.
    const address = addresses.find((each) => !each.includes(":"));
    if (hasJoined && address) return formatAddress(stripPrefixLength(address), BACKEND_PROBE_PORT);
  }
  return undefined;
}

/** Writes nothing if the node has changed during the probe. The next round then tries again. */
async function recordSilence(context: OrchestratorContext, node: NodeRow): Promise<void> {
  const put = { ...omitStoreMetadata(node), status: { ...node.status, machineAnswers: false } };
  await context.write([{ table: "nodes", seen: node.modifyIndex, put }], { atomic: false });
}
