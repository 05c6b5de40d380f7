import { timingSafeEqual } from "node:crypto";
import { KvorumError } from "../lib/util/errors.ts";
import type { SerialQueue } from "../lib/util/serial-queue.ts";
import { type Admission, type Admitted, type ClusterRow, type NodeRole, type NodeRow, newSwarmId, type SwarmChange } from "../model/index.ts";
import type { OrchestratorContext } from "../server/index.ts";
import type { SwarmView } from "../server/state/index.ts";
import { maxAdmissionsAtOnce, maxWaitingAdmissions } from "./limits.ts";
import { statusCodeOf } from "./plan/index.ts";

type NewRow = Omit<NodeRow, "createIndex" | "modifyIndex" | "createdAt" | "updatedAt">;

interface Decision {
  readonly node: NewRow;
  readonly changes: readonly SwarmChange[];
}

interface Waiting {
  readonly admission: Admission;
  readonly settle: (admitted: Admitted) => void;
  readonly fail: (error: unknown) => void;
}

/** Makes agents nodes of the cluster: one write at a time, and those that come meanwhile go into the next one together. */
export class Admissions {
  readonly #context: OrchestratorContext;
  readonly #writes: Pick<SerialQueue, "run">;
  #waiting: Waiting[] = [];
  #writing = false;

  /** `writes`: what is written between other requests, each checked against what stands in the store. */
  constructor(context: OrchestratorContext, writes: Pick<SerialQueue, "run">) {
    this.#context = context;
    this.#writes = writes;
  }

  /** Finds the node that an agent is, or makes it one. Rejects as `admit` does, and with `too-many-requests`. */
  take(admission: Admission): Promise<Admitted> {
    if (this.#waiting.length >= maxWaitingAdmissions) return Promise.reject(new KvorumError("too-many-requests", "Too many nodes join at a time"));
    return new Promise((settle, fail) => {
      this.#waiting.push({ admission, settle, fail });
      if (!this.#writing) void this.#write();
    });
  }

  async #write(): Promise<void> {
    this.#writing = true;
    while (this.#waiting.length > 0) {
      let batch = this.#waiting;
      try {
        await this.#writes.run(async () => {
          batch = this.#waiting.splice(0, maxAdmissionsAtOnce);
          await this.#admit(batch);
        });
      } catch (error) {
        if (batch === this.#waiting) this.#waiting = [];
        for (const { fail } of batch) fail(error);
      }
    }
    this.#writing = false;
  }

  /** Those that agents of one id ask for are decided one after the other. */
  async #admit(batch: readonly Waiting[]): Promise<void> {
    const view = this.#context.view();
    const nodes = nodesOfAgents(view, new Set(batch.map(({ admission }) => admission.agentId)));
    const agents = new Set<string>();
    const decided: (Waiting & Decision)[] = [];
    for (const waiting of batch) {
      const { agentId } = waiting.admission;
      if (agents.has(agentId)) this.#waiting.push(waiting);
      else {
        agents.add(agentId);
        try {
          decided.push({ ...waiting, ...decide(this.#context, { view, known: nodes.get(agentId) ?? [] }, waiting.admission) });
        } catch (error) {
          waiting.fail(error);
        }
      }
    }
    try {
      await write(this.#context, [...decided.flatMap(({ changes }) => changes), ...welcomeBack(view, decided)]);
    } catch (error) {
      for (const { fail } of decided) fail(error);
      return;
    }
    const after = this.#context.view();
    const managers = managersOf(after);
    for (const { node, settle } of decided) settle(admittedAs(this.#context, after, { node, managers }));
  }
}

/**
 * Makes one agent a node of the cluster, or finds the node that it is. Rejects with `permission-denied` for a wrong secret and for an agent whose node was removed,
 * with `unavailable` while the cluster is not ready for it.
 */
export function admit(context: OrchestratorContext, admission: Admission): Promise<Admitted> {
  return new Admissions(context, { run: (task) => task() }).take(admission);
}

/** `known`: what the same agent is or was. */
function decide(
  context: OrchestratorContext,
  { view, known }: { readonly view: SwarmView; readonly known: readonly NodeRow[] },
  admission: Admission,
): Decision {
  const { cluster } = view;
  if (cluster === undefined) throw new KvorumError("unavailable", "The cluster is still starting");
  const newcomer = admission.secret !== "";
  const { role, agentName } = newcomer
    ? { role: roleOfSecret(cluster, admission.secret), agentName: admission.agentName }
    : asMember(context, cluster, admission);
  if (newcomer) refuseTakenId(known, admission, role);
  const own = newcomer ? undefined : known[0];
  if (!newcomer && own === undefined && role === "manager" && cluster.restricted === true) requireVoter(context, admission);
  if (own === undefined) {
    const node = newNode(context, { ...admission, agentName }, role);
    return { node, changes: [...known.map(({ id }) => removal(id)), { table: "nodes", seen: 0, put: node }] };
  }
  const node = { ...own, managerAddress: admission.managerAddress, status: statusAgain(own) };
  const isSame = own.managerAddress === node.managerAddress && own.status === node.status;
  return { node, changes: isSame ? [] : [{ table: "nodes", seen: own.modifyIndex, put: node }] };
}

function admittedAs(
  { datacenter }: OrchestratorContext,
  { cluster }: SwarmView,
  { node, managers }: { readonly node: NewRow; readonly managers: Admitted["managers"] },
): Admitted {
  return { nodeId: node.id, role: node.spec.Role, cluster: { id: cluster?.id ?? "" }, datacenter, managers };
}

function roleOfSecret({ joinSecrets }: ClusterRow, secret: string): NodeRole {
  if (sameSecret(secret, joinSecrets.manager)) return "manager";
  if (sameSecret(secret, joinSecrets.worker)) return "worker";
  throw new KvorumError("permission-denied", "A valid join token is necessary to join this cluster");
}

function sameSecret(given: string, wanted: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(wanted)];
  return a.length === b.length && timingSafeEqual(a, b);
}

/** The pool tells its name, not the caller: the name decides which tokens may speak for the node. */
function asMember(context: OrchestratorContext, cluster: ClusterRow, { agentId }: Admission): { readonly role: NodeRole; readonly agentName: string } {
  if (cluster.removedAgents?.[agentId] !== undefined)
    throw new KvorumError("permission-denied", "This node was removed from the swarm: let it leave, then join with a token");
  const member = context.members().find(({ id, status }) => id === agentId && status === "alive");
  if (member === undefined) throw new KvorumError("unavailable", "This agent is not yet known as a member");
  return { role: member.server ? "manager" : "worker", agentName: member.name };
}

/** Any node can gossip that it is a server, but only one with a manager's certificate gets a vote. */
function requireVoter(context: OrchestratorContext, { agentId }: Admission): void {
  if (context.members().some(({ id, voter }) => id === agentId && voter)) return;
  throw new KvorumError("unavailable", "This server is not yet a voting member of the cluster");
}

function nodesOfAgents(view: SwarmView, agentIds: ReadonlySet<string>): ReadonlyMap<string, readonly NodeRow[]> {
  const found = new Map<string, NodeRow[]>();
  for (const [, node] of view.nodes.entries()) if (agentIds.has(node.agentId)) found.set(node.agentId, [...(found.get(node.agentId) ?? []), node]);
  return found;
}

/** An agent says itself who it is: a token must not let it take the place of a node that is at work, be it a copy of its data directory or worse. */
function refuseTakenId(known: readonly NodeRow[], { agentId, address }: Admission, role: NodeRole): void {
  const taken = known.find(({ status, spec }) => status.state === "ready" && (status.address !== address || (spec.Role === "manager" && role === "worker")));
  if (taken === undefined) return;
  throw new KvorumError(
    "permission-denied",
    `Agent ${agentId} is in this cluster already, as node ${taken.id}: let it leave, or give this one an ID of its own`,
  );
}

function newNode({ platform }: OrchestratorContext, { agentId, agentName, address, managerAddress, availability }: Admission, role: NodeRole): NewRow {
  return {
    id: newSwarmId(platform.random),
    spec: { Labels: {}, Role: role, Availability: availability },
    agentName,
    agentId,
    observedRole: role,
    managerAddress,
    description: undefined,
    status: { state: "unknown", message: "", address },
  };
}

/** Clears an announced leave or stop: the agent has restarted since. */
function statusAgain({ status }: NodeRow): NodeRow["status"] {
  const code = statusCodeOf(status);
  return code === "leaving" || code === "stopped" ? { state: "unknown", message: "", address: status.address } : status;
}

/** What the same agent was before it left. */
function removal(id: string): SwarmChange {
  return { table: "nodes", seen: undefined, delete: id };
}

/** Agents whose nodes were removed, and that have joined with a token since. */
function welcomeBack({ cluster }: SwarmView, joined: readonly Waiting[]): readonly SwarmChange[] {
  const ids = new Set(joined.map(({ admission }) => admission.agentId));
  const removed = Object.entries(cluster?.removedAgents ?? {});
  const left = removed.filter(([id]) => !ids.has(id));
  if (cluster === undefined || left.length === removed.length) return [];
  return [{ table: "clusters", seen: cluster.modifyIndex, put: { ...cluster, removedAgents: Object.fromEntries(left) } }];
}

async function write(context: OrchestratorContext, changes: readonly SwarmChange[]): Promise<void> {
  if (changes.length === 0) return;
  const { conflicts } = await context.write(changes, { whole: true });
  if (conflicts.length > 0) throw new KvorumError("unavailable", "The cluster changed meanwhile");
}

function managersOf(view: SwarmView): Admitted["managers"] {
  const managers: { nodeId: string; address: string }[] = [];
  for (const [, { id, spec, managerAddress = "" }] of view.nodes.entries())
    if (spec.Role === "manager" && managerAddress !== "") managers.push({ nodeId: id, address: managerAddress });
  return managers;
}
