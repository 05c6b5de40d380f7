import { encodeMessage, explain } from "../../../model/index.ts";
import {
  type NodeRow,
  parseDurationLabel,
  type SwarmSpec,
  type WorkloadChange,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { RESTART_GRACE_LABEL } from "./labels.ts";
import { buildNodeStatus, getNodeStatusCode, hasLeftCluster } from "./node-status.ts";
import { isTaskTerminal } from "./states.ts";
import { omitStoreMetadata } from "./store-metadata.ts";

/**
 * Default time for which a node keeps its tasks after its agent stops gracefully. It is long enough
 * for an upgrade.
 */
const DEFAULT_RESTART_GRACE_MS = 30_000;
/** Swarm's default heartbeat period, and the number of periods after which a node is down. */
const DEFAULT_HEARTBEAT_MS = 5_000;
const MAX_MISSED_HEARTBEATS = 3;

/** An agent's state in the gossip pool. */
export interface AgentGossipState {
  readonly id: string;
  /** IP address. */
  readonly address: string;
  readonly status: "alive" | "leaving" | "failed" | "left";
  /** Set if the machine answered while the leader confirmed the agent's failure. */
  readonly hasMachineAnswered?: true;
}

/** Tracks an agent that is offline or stopping, but whose node is not marked down yet. */
interface Absence {
  readonly agentId: string;
  /** Monotonic time at which this leader noticed the absence. A new leader restarts the timer. */
  readonly since: number;
  /** Whether the agent was stopped gracefully. */
  isPlanned: boolean;
  /**
   * Whether gossip has reported the agent as absent. Once this is true, an `alive` status means
   * that the agent has returned.
   */
  isConfirmed: boolean;
}

interface NodeContext {
  readonly view: WorkloadStateView;
  /** Monotonic time in milliseconds. */
  readonly now: number;
  findAgent(agentId: string): AgentGossipState | undefined;
}

/**
 * Derives node status from gossip. If an agent stops gracefully, its node is marked down after the
 * restart grace period. Otherwise the delay depends on the cluster's heartbeat period. Nodes that
 * have left stay listed until they are removed or rejoin.
 */
export class NodePlanner {
  readonly #absences = new Map<string, Absence>();
  #due = Number.POSITIVE_INFINITY;

  /** Monotonic time at which `plan` must be called again, even if nothing has changed. */
  get due(): number {
    return this.#due;
  }

  /** Agents that are absent while their nodes may still be listed as ready. */
  get absentAgents(): readonly string[] {
    return [...this.#absences.values()].map(({ agentId }) => agentId);
  }

  /**
   * Returns the node status updates to write. It examines the nodes in `changed` and all nodes
   * whose agent is absent.
   */
  plan(changed: readonly NodeRow[], context: NodeContext): readonly WorkloadChange[] {
    const nodes = new Map(changed.map((node) => [node.id, node]));
    for (const id of this.#absences.keys()) {
      const node = context.view.nodes.get(id);
      if (node === undefined) this.#absences.delete(id);
      else nodes.set(id, node);
    }
    this.#due = Number.POSITIVE_INFINITY;
    const changes: WorkloadChange[] = [];
    for (const node of nodes.values()) {
      const agent = context.findAgent(node.agentId);
      if (agent !== undefined && isChangingRole(node, agent)) continue;
      const status = this.#statusWhileWaiting(node, agent, context) ?? deriveStatus(node, agent);
      if (
        status.state === node.status.state &&
        status.address === node.status.address &&
        status.message === node.status.message &&
        status.machineAnswers === node.status.machineAnswers
      )
        continue;
      changes.push({
        table: "nodes",
        seen: node.modifyIndex,
        put: { ...omitStoreMetadata(node), status },
      });
    }
    return changes;
  }

  /** Returns the status of a node whose agent is expected back, or `undefined` for other nodes. */
  #statusWhileWaiting(
    node: NodeRow,
    agent: AgentGossipState | undefined,
    { view, now }: NodeContext,
  ): NodeRow["status"] | undefined {
    const { state, address } = node.status;
    const isAlive = agent?.status === "alive";
    const isStopped = getNodeStatusCode(node.status) === "stopped";
    if (state === "down" || state === "disconnected" || (isAlive && !isStopped)) {
      this.#absences.delete(node.id);
      return undefined;
    }
    const absence = this.#absences.get(node.id) ?? {
      agentId: node.agentId,
      since: now,
      isPlanned: false,
      isConfirmed: false,
    };
    this.#absences.set(node.id, absence);
    if (isAlive && absence.isConfirmed) return undefined;
    absence.isConfirmed ||= !isAlive;
    // Treat leaving the gossip pool as a planned stop.
    absence.isPlanned ||= isStopped || agent?.status === "leaving" || agent?.status === "left";
    const until = absence.since + getAbsenceTimeoutMs(node, absence, view);
    if (until <= now) return undefined;
    this.#due = Math.min(this.#due, until);
    const status = absence.isPlanned ? buildNodeStatus("stopped", address) : node.status;
    return { ...status, ...getMachineStatus(node, agent) };
  }
}

function getAbsenceTimeoutMs(
  node: NodeRow,
  { isPlanned, isConfirmed }: Absence,
  view: WorkloadStateView,
): number {
  const spec = view.cluster?.spec;
  if (!isPlanned) return heartbeatToleranceMs(spec);
  if (isConfirmed && view.tasksOfNode(node.id).every(isTaskTerminal)) return 0;
  return Math.max(getRestartGraceMs(spec), heartbeatToleranceMs(spec));
}

/**
 * Returns the extra time to wait after gossip reports a failure before marking the node down. It is
 * 0 for the default heartbeat period, which gossip's own failure detection already accounts for.
 */
function heartbeatToleranceMs(spec: SwarmSpec | undefined): number {
  const periodMs = (spec?.Dispatcher.HeartbeatPeriod ?? 0) / 1e6;
  return MAX_MISSED_HEARTBEATS * Math.max(0, periodMs - DEFAULT_HEARTBEAT_MS);
}

export function getRestartGraceMs(spec: SwarmSpec | undefined): number {
  const parsed = parseDurationLabel(spec?.Labels[RESTART_GRACE_LABEL] ?? "");
  // Earlier versions stored the label without validating it.
  return "value" in parsed ? parsed.value : DEFAULT_RESTART_GRACE_MS;
}

/**
 * Returns whether an agent has left the gossip pool only to change its role. It will rejoin as the
 * same node and keep its tasks.
 */
function isChangingRole({ spec, observedRole, status }: NodeRow, agent: AgentGossipState): boolean {
  const hasLeftPool = agent.status === "leaving" || agent.status === "left";
  return (
    hasLeftPool &&
    getNodeStatusCode(status) !== "leaving" &&
    observedRole !== undefined &&
    observedRole !== spec.Role
  );
}

/**
 * Returns whether an absent agent's machine answers. Once the node's status has a result, only
 * `watchUnattendedMachines` changes it.
 */
function getMachineStatus(
  { status }: NodeRow,
  agent: AgentGossipState | undefined,
): Pick<NodeRow["status"], "machineAnswers"> {
  // Releases before 0.6.0 stored only `wasStopped`. Their holds continue until the probes fail.
  const machineAnswers = status.machineAnswers ?? agent?.hasMachineAnswered ?? status.wasStopped;
  return machineAnswers === undefined ? {} : { machineAnswers };
}

function deriveStatus(node: NodeRow, agent: AgentGossipState | undefined): NodeRow["status"] {
  const { description, status } = node;
  const address = agent?.address ?? status.address;
  // Keep the `left` status even after gossip has reaped the member, which happens after a few days.
  if (agent?.status === "left" || (agent === undefined && hasLeftCluster(node)))
    return buildNodeStatus("left", address);
  if (agent === undefined || agent.status === "failed") {
    const wasStopped = status.wasStopped === true || getNodeStatusCode(status) === "stopped";
    return {
      state: "down",
      ...encodeMessage(explain("heartbeat-failure")),
      address,
      ...(wasStopped && { wasStopped }),
      ...getMachineStatus(node, agent),
    };
  }
  if (agent.status === "leaving")
    return { state: "disconnected", ...encodeMessage(explain("agent-leaving")), address };
  // Keep the `leaving` status until the agent has left, or restarts and is admitted again.
  if (getNodeStatusCode(status) === "leaving") return buildNodeStatus("leaving", address);
  // A node is not ready until it has reported its description. The scheduler needs the description
  // to decide which tasks fit on the node.
  return { state: description === undefined ? "unknown" : "ready", message: "", address };
}
