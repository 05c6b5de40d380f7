import type { Clock } from "../lib/platform/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import type { MethodRequest } from "../model/index.ts";
import {
  DELIVERY_FEATURE_LEVEL,
  type DeliveryJob,
  type DeliverySearch,
  listAllowedDeliveries,
  type NodeRow,
  type TaskRow,
} from "../model/workload/index.ts";
import type { WorkloadStateView } from "../server/state/index.ts";
import { DELIVERY_NODES_PER_EVENT } from "./limits.ts";
import type { SpareCopyPlanner } from "./spare-copies.ts";

/** A node that has not answered within this time is asked again, because gossip can lose events. */
const ANSWER_TIMEOUT_MS = 3_000;
const MAX_QUESTIONS_PER_NODE = 3;
/** A search is forgotten if its receiver has not repeated the request for this long. */
const SEARCH_EXPIRY_MS = 5_000;
/** Maximum concurrent searches per receiver. It exceeds the agent's own limit on downloads. */
const MAX_SEARCHES_PER_NODE = 8;

type Request<M extends "Delivery.Request" | "Delivery.Offer"> = Omit<MethodRequest<M>, "options">;

interface Candidate {
  questions: number;
  askedAt: number;
}

interface Search {
  readonly job: DeliveryJob;
  /** The nodes that may still have the delivery, by ID, the most likely first. */
  readonly candidates: Map<string, Candidate>;
  requestedAt: number;
  sender?: NodeRow;
}

/** Reports whether a node's agent can send and receive deliveries. */
export function supportsDeliveries({ description }: NodeRow): boolean {
  return (description?.FeatureLevel ?? 0) >= DELIVERY_FEATURE_LEVEL;
}

/**
 * Finds a sender for each node that needs a delivery. The leader stores nothing and sees none of
 * the data. After an election, the receivers' repeated requests start new searches.
 */
export class DeliveryBroker {
  readonly #clock: Pick<Clock, "now">;
  /** The searches by receiver ID and then by the name of the delivery. */
  readonly #searches = new Map<string, Map<string, Search>>();
  readonly #copies: SpareCopyPlanner;

  constructor(clock: Pick<Clock, "now">, copies: SpareCopyPlanner) {
    this.#copies = copies;
    this.#clock = clock;
  }

  /** Handles `Delivery.Request`. `ask` makes nodes call `Delivery.Offer`. */
  request(
    view: WorkloadStateView,
    request: Request<"Delivery.Request">,
    ask: (nodeIds: readonly string[]) => void,
  ): DeliverySearch {
    const now = this.#clock.now();
    const search = this.#findOrStart(view, request);
    search.requestedAt = now;
    const { sender, candidates } = search;
    if (sender !== undefined) {
      const senderName = sender.description?.Hostname || sender.id;
      return { state: "found", senderId: sender.id, senderName };
    }
    const due: string[] = [];
    for (const [id, candidate] of candidates) {
      if (due.length === DELIVERY_NODES_PER_EVENT) break;
      if (now - candidate.askedAt < ANSWER_TIMEOUT_MS) continue;
      candidate.askedAt = now;
      if (++candidate.questions > MAX_QUESTIONS_PER_NODE) candidates.delete(id);
      else due.push(id);
    }
    if (due.length > 0) ask(due);
    return { state: candidates.size === 0 ? "missing" : "searching" };
  }

  /** Handles `Delivery.Offer`. Only one sender ever learns the key of a receiver's port. */
  offer(
    view: WorkloadStateView,
    { nodeId, names, capacity }: Request<"Delivery.Offer">,
  ): readonly DeliveryJob[] {
    this.#expire();
    this.#copies.record(nodeId, names);
    const sender = view.nodes.get(nodeId);
    const held = new Set(names);
    const jobs: DeliveryJob[] = [];
    for (const search of [...this.#searches.values()].flatMap((own) => [...own.values()])) {
      const candidate = search.candidates.get(nodeId);
      if (sender === undefined || candidate === undefined || search.sender !== undefined) continue;
      if (!held.has(search.job.name)) search.candidates.delete(nodeId);
      // A busy node remains a candidate for as long as it answers.
      else if (jobs.length >= capacity) candidate.questions = 0;
      else {
        search.sender = sender;
        jobs.push(search.job);
      }
    }
    return jobs;
  }

  #findOrStart(
    view: WorkloadStateView,
    { nodeId, name, listener, avoided }: Request<"Delivery.Request">,
  ): Search {
    const known = this.#searches.get(nodeId)?.get(name);
    if (known?.job.endpoint.key === listener.key) return known;
    this.#expire();
    const receiver = view.nodes.get(nodeId);
    const isAllowed =
      this.#copies.getState(nodeId, name) === "wanted" ||
      view.tasksOfNode(nodeId).some((task) => mayReceive(task, name));
    if (receiver === undefined || !isAllowed)
      throw new KvorumError(
        "permission-denied",
        "it is delivered only for tasks of the Compose project that deployed it",
      );
    const own = this.#searches.get(nodeId) ?? new Map<string, Search>();
    if (known === undefined && own.size >= MAX_SEARCHES_PER_NODE)
      throw new KvorumError("too-many-requests", "the node waits for too many deliveries");
    const isHolder = (id: string): boolean => this.#copies.getState(id, name) === "held";
    const ids = listCandidates(view, isHolder).filter(
      (id) => id !== nodeId && !avoided.includes(id),
    );
    const search = {
      job: { name, endpoint: { ...listener, host: receiver.status.address } },
      candidates: new Map(
        ids.map((id) => [id, { questions: 0, askedAt: Number.NEGATIVE_INFINITY }]),
      ),
      requestedAt: this.#clock.now(),
    };
    this.#searches.set(nodeId, own.set(name, search));
    return search;
  }

  #expire(): void {
    const oldest = this.#clock.now() - SEARCH_EXPIRY_MS;
    for (const [nodeId, own] of this.#searches) {
      for (const [name, { requestedAt }] of own) if (requestedAt < oldest) own.delete(name);
      if (own.size === 0) this.#searches.delete(nodeId);
    }
  }
}

function mayReceive({ spec, serviceName, desiredState }: TaskRow, name: string): boolean {
  return (
    desiredState !== "shutdown" &&
    desiredState !== "remove" &&
    listAllowedDeliveries(serviceName, spec).includes(name)
  );
}

/**
 * Returns the IDs of the reachable nodes. The known holders come first, and then the managers,
 * where most projects are deployed.
 */
function listCandidates(view: WorkloadStateView, isHolder: (nodeId: string) => boolean): string[] {
  const rank = ({ id, spec }: NodeRow): number =>
    isHolder(id) ? 0 : spec.Role === "manager" ? 1 : 2;
  return [...view.nodes.entries()]
    .map(([, node]) => node)
    .filter((node) => node.status.state !== "down" && supportsDeliveries(node))
    .sort((a, b) => rank(a) - rank(b))
    .map(({ id }) => id);
}
