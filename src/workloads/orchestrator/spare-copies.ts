import { type Clock, TimeSlicer } from "../../lib/platform/index.ts";
import { diffTrees } from "../../lib/util/collections/cow-diff.ts";
import { CowTree } from "../../lib/util/collections/cow-tree.ts";
import { SetMap } from "../../lib/util/collections/set-map.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { untilAborted } from "../../lib/util/steps.ts";
import { SPARE_COPY_EVENT } from "../../model/index.ts";
import {
  type DeliveryRedundancy,
  getTaskView,
  isOneOff,
  listAllowedDeliveries,
  type NodeRow,
  type ServiceRow,
  type SpareCopyFailure,
} from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { runControlLoop } from "./control-loop.ts";
import { DELIVERY_NODES_PER_EVENT } from "./limits.ts";
import { compilePlacement, findMissingCapability } from "./plan/index.ts";

const TARGET_COPIES = 3;
/** Limits the nodes that search for a delivery that no node has. */
const MAX_ATTEMPTED_COPIES = 2 * TARGET_COPIES;
const CHECK_INTERVAL_MS = 2_000;
/** A node that has not answered is asked again after this time, and then ever more rarely. */
const FIRST_RETRY_MS = 2_000;
/** A node that could not get a copy is asked again after this time. */
const FAILURE_RETRY_MS = 30_000;
/** Holders are asked again at this interval, because a user may have pruned their images. */
const RECHECK_INTERVAL_MS = 120_000;
const REQUIREMENTS = [{ capability: "containers" }] as const;

interface Copy {
  readonly state: "wanted" | "held" | "failed";
  readonly error?: string;
  /** When to ask the node next. */
  askAt: number;
  retryMs: number;
}

/**
 * Keeps each delivery of a service's current version on three nodes. The state exists only in
 * memory. A new leader chooses the same nodes, which then confirm the copies that they have.
 */
export class SpareCopyPlanner {
  readonly #clock: Pick<Clock, "now">;
  #knownServices = new CowTree<ServiceRow>().freeze();
  /** The services that have deliveries, by ID. */
  readonly #services = new Map<string, ServiceRow>();
  /** The copies by the name of the delivery and then by node ID. */
  readonly #copies = new Map<string, Map<string, Copy>>();
  /** The names of the deliveries in `#copies` by node ID. */
  readonly #namesByNode = new SetMap<string, string>();

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /** Plans copies and asks nodes for them until the leadership term ends. */
  start(context: OrchestratorContext, term: Scope): void {
    const { clock } = context.platform;
    term.defer(() => {
      this.#copies.clear();
      this.#namesByNode.clear();
    });
    term.spawn("spare copies", async (signal) => {
      // The previous term may have ended in the middle of a plan.
      this.#knownServices = new CowTree<ServiceRow>().freeze();
      this.#services.clear();
      const reconcile = async (): Promise<number> => {
        const work = untilAborted(this.plan(context.view()), signal);
        const due = (await new TimeSlicer(clock).drive(work)) ?? [];
        for (let at = 0; at < due.length && !signal.aborted; at += DELIVERY_NODES_PER_EVENT) {
          const nodeIds = due.slice(at, at + DELIVERY_NODES_PER_EVENT);
          context.fireEvent(SPARE_COPY_EVENT, Buffer.from(nodeIds.join()));
        }
        return this.#copies.size === 0 ? Number.POSITIVE_INFINITY : CHECK_INTERVAL_MS;
      };
      await runControlLoop(context, signal, {
        name: "spare copies",
        tables: ["services"],
        reconcile,
      });
    });
  }

  /** Assigns the missing copies, and returns the IDs of the nodes that must call `Delivery.Keep`. */
  *plan(view: WorkloadStateView): Generator<void, readonly string[]> {
    for (const { key, after } of diffTrees(this.#knownServices, view.services)) {
      if (after !== undefined && listNeeded(after).length > 0) this.#services.set(key, after);
      else this.#services.delete(key);
      yield;
    }
    this.#knownServices = view.services;
    const needed = new Set<string>();
    for (const service of this.#services.values())
      for (const name of listNeeded(service)) {
        needed.add(name);
        this.#assign(view, service, name);
        yield;
      }
    const now = this.#clock.now();
    const due = new Set<string>();
    for (const [name, copies] of this.#copies) {
      if (!needed.has(name)) this.#copies.delete(name);
      for (const [nodeId, copy] of copies) {
        if (!needed.has(name)) this.#namesByNode.delete(nodeId, name);
        else if (copy.askAt <= now) {
          due.add(nodeId);
          copy.askAt = now + copy.retryMs;
          copy.retryMs = Math.min(2 * copy.retryMs, RECHECK_INTERVAL_MS);
        }
      }
      yield;
    }
    return [...due];
  }

  /** Records all deliveries that a node has, and returns those that it should get. */
  record(
    nodeId: string,
    names: readonly string[],
    failures: readonly SpareCopyFailure[] = [],
  ): readonly string[] {
    const held = new Set(names);
    const errors = new Map(failures.map(({ name, error }) => [name, error]));
    const wanted: string[] = [];
    for (const name of new Set([...this.#namesByNode.get(nodeId), ...names])) {
      const state = this.getState(nodeId, name);
      const error = errors.get(name);
      if (held.has(name)) this.#put(nodeId, name, { state: "held" }, RECHECK_INTERVAL_MS);
      else if (state === "held") this.#delete(nodeId, name);
      else if (state === "wanted" && error !== undefined)
        this.#put(nodeId, name, { state: "failed", error }, FAILURE_RETRY_MS);
      else if (state === "wanted") wanted.push(name);
    }
    return wanted;
  }

  getState(nodeId: string, name: string): Copy["state"] | undefined {
    return this.#copies.get(name)?.get(nodeId)?.state;
  }

  /** Yields the IDs of the nodes that are known to have a delivery. */
  *listHolders(name: string): Generator<string> {
    for (const [nodeId, { state }] of this.#copies.get(name) ?? [])
      if (state === "held") yield nodeId;
  }

  /** Reports for each delivery whether it survives the loss of a node. */
  describe(): readonly DeliveryRedundancy[] {
    return [...this.#copies].map(([name, byNode]) => {
      const copies = [...byNode.values()];
      const held = copies.filter(({ state }) => state === "held").length;
      // If only one node can run the service, a second copy would not prevent an outage.
      if (held >= Math.min(2, copies.length)) return { name, state: "safe" };
      if (copies.some(({ state }) => state === "wanted")) return { name, state: "copying" };
      return { name, state: "failed", error: copies.find(({ error }) => error)?.error ?? "" };
    });
  }

  #assign(view: WorkloadStateView, service: ServiceRow, name: string): void {
    const copies = this.#copies.get(name) ?? new Map<string, Copy>();
    this.#copies.set(name, copies);
    let count = 0;
    for (const [nodeId, { state, askAt }] of copies) {
      const isLost = (view.nodes.get(nodeId)?.status.state ?? "down") === "down";
      if (isLost || (state === "failed" && askAt <= this.#clock.now())) this.#delete(nodeId, name);
      else if (state !== "failed") count++;
    }
    if (count >= TARGET_COPIES) return;
    for (const { id } of listEligibleNodes(view, service)) {
      if (count >= TARGET_COPIES || copies.size >= MAX_ATTEMPTED_COPIES) return;
      if (copies.has(id)) continue;
      this.#put(id, name, { state: "wanted" }, 0);
      count++;
    }
  }

  /** Records a node's copy, unless no service needs the delivery. */
  #put(nodeId: string, name: string, copy: Pick<Copy, "state" | "error">, askInMs: number): void {
    const copies = this.#copies.get(name);
    if (copies === undefined) return;
    copies.set(nodeId, { ...copy, askAt: this.#clock.now() + askInMs, retryMs: FIRST_RETRY_MS });
    this.#namesByNode.add(nodeId, name);
  }

  #delete(nodeId: string, name: string): void {
    this.#copies.get(name)?.delete(nodeId);
    this.#namesByNode.delete(nodeId, name);
  }
}

function listNeeded({ spec }: ServiceRow): readonly string[] {
  return isOneOff(spec) ? [] : listAllowedDeliveries(spec.Name, spec.TaskTemplate);
}

/**
 * Returns the nodes that may run a service, so that its files reach no other node. The list starts
 * at the service's random ID, which spreads the copies of different services over the cluster.
 */
function listEligibleNodes(view: WorkloadStateView, { id, spec }: ServiceRow): readonly NodeRow[] {
  const meetsPlacement = compilePlacement(getTaskView(spec.TaskTemplate).placement);
  const nodes = [...view.nodes.entries()]
    .map(([, node]) => node)
    .filter((node) => node.status.state === "ready" && node.spec.Availability === "active")
    .filter((node) => meetsPlacement(node) && !findMissingCapability(node, REQUIREMENTS));
  return [...nodes.filter((node) => node.id >= id), ...nodes.filter((node) => node.id < id)];
}
