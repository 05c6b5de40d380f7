import type { Clock } from "../../lib/platform/index.ts";
import { diffTrees } from "../../lib/util/collections/cow-diff.ts";
import { CowTree } from "../../lib/util/collections/cow-tree.ts";
import { SetMap } from "../../lib/util/collections/set-map.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { MethodRequest } from "../../model/index.ts";
import {
  type DeliveryJob,
  type DeliverySearch,
  listAllowedDeliveries,
  type NodeRow,
  type TaskRow,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { DELIVERY_NODES_PER_EVENT } from "./limits.ts";
import type { SpareCopyPlanner } from "./spare-copies.ts";
import { listArrivingTasks } from "./transfers/replicas.ts";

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
  /** Empty if the search only asks whether any node has the delivery. */
  readonly receiverId: string;
  readonly job: DeliveryJob;
  /** The IDs of the nodes that must not send: the receiver, and the senders that have failed. */
  readonly excluded: ReadonlySet<string>;
  /** Yields the IDs of the nodes to ask, the most likely first. An ID can occur twice. */
  readonly remaining: Iterator<string>;
  /** The IDs that `remaining` has yielded. */
  readonly visited: Set<string>;
  /** The nodes that have been asked and may still have the delivery, by ID. */
  readonly candidates: Map<string, Candidate>;
  requestedAt: number;
  sender?: NodeRow;
}

/**
 * Finds a sender for each node that needs a delivery. The leader stores nothing and sees none of
 * the data. After an election, the receivers' repeated requests start new searches. A call costs
 * only as much as the nodes that it asks or the searches that it answers.
 */
export class DeliveryBroker {
  readonly #clock: Pick<Clock, "now">;
  readonly #copies: SpareCopyPlanner;
  /** All searches, in the order of their last request. */
  readonly #searches = new Set<Search>();
  readonly #byReceiver = new SetMap<string, Search>();
  /** The searches that have no sender yet, by the name of the delivery. */
  readonly #openByName = new SetMap<string, Search>();
  /** The searches that have no sender yet, by the IDs of their candidates. */
  readonly #openByCandidate = new SetMap<string, Search>();
  #knownNodes = new CowTree<NodeRow>().freeze();
  /** The IDs of the nodes in `#knownNodes` that can send. */
  readonly #managers = new Set<string>();
  readonly #workers = new Set<string>();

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
    this.#updateSenders(view);
    return this.#advance(this.#findOrStart(view, request), ask);
  }

  /** Starts a search that transfers nothing. Call the result repeatedly, like `request`. */
  locate(
    view: WorkloadStateView,
    name: string,
    ask: (nodeIds: readonly string[]) => void,
  ): () => DeliverySearch {
    this.#updateSenders(view);
    this.#expire();
    const search = this.#start("", { name, endpoint: { host: "", port: 0, key: "" } }, []);
    return () => this.#advance(search, ask);
  }

  #advance(search: Search, ask: (nodeIds: readonly string[]) => void): DeliverySearch {
    const now = this.#clock.now();
    search.requestedAt = now;
    this.#searches.delete(search);
    this.#searches.add(search);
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
      if (++candidate.questions > MAX_QUESTIONS_PER_NODE) this.#dropCandidate(search, id);
      else due.push(id);
    }
    while (due.length < DELIVERY_NODES_PER_EVENT) {
      const id = this.#takeNextSender(search);
      if (id === undefined) break;
      candidates.set(id, { questions: 1, askedAt: now });
      this.#openByCandidate.add(id, search);
      due.push(id);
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
    if (sender === undefined) return [];
    const held = new Set(names);
    const jobs: DeliveryJob[] = [];
    for (const name of held)
      for (const search of this.#openByName.get(name)) {
        if (jobs.length >= capacity) break;
        if (search.excluded.has(nodeId)) continue;
        search.sender = sender;
        this.#close(search);
        if (search.receiverId !== "") jobs.push(search.job);
      }
    for (const search of this.#openByCandidate.get(nodeId)) {
      const candidate = search.candidates.get(nodeId);
      // A busy node remains a candidate for as long as it answers.
      if (candidate !== undefined && held.has(search.job.name)) candidate.questions = 0;
      else this.#dropCandidate(search, nodeId);
    }
    return jobs;
  }

  #findOrStart(
    view: WorkloadStateView,
    { nodeId, name, listener, avoided }: Request<"Delivery.Request">,
  ): Search {
    const known = [...this.#byReceiver.get(nodeId)].find(({ job }) => job.name === name);
    if (known?.job.endpoint.key === listener.key) return known;
    this.#expire();
    const receiver = view.nodes.get(nodeId);
    const arriving = view
      .volumesInTransfer()
      .flatMap((row) => listArrivingTasks(view, row, nodeId));
    const isAllowed =
      this.#copies.getState(nodeId, name) === "wanted" ||
      arriving.some(({ task }) => mayReceive(task, name)) ||
      view.tasksOfNode(nodeId).some((task) => mayReceive(task, name));
    if (receiver === undefined || !isAllowed)
      throw new KvorumError(
        "permission-denied",
        "it is delivered only for tasks of the Compose project that deployed it",
      );
    if (known !== undefined) this.#forget(known);
    if (this.#byReceiver.get(nodeId).size >= MAX_SEARCHES_PER_NODE)
      throw new KvorumError("too-many-requests", "the node waits for too many deliveries");
    const endpoint = { ...listener, host: receiver.status.address };
    return this.#start(nodeId, { name, endpoint }, avoided);
  }

  #start(nodeId: string, job: DeliveryJob, avoided: readonly string[]): Search {
    const { name } = job;
    const search: Search = {
      receiverId: nodeId,
      job,
      excluded: new Set([nodeId, ...avoided]),
      remaining: this.#listLikelySenders(name),
      visited: new Set(),
      candidates: new Map(),
      requestedAt: this.#clock.now(),
    };
    this.#byReceiver.add(nodeId, search);
    this.#openByName.add(name, search);
    return search;
  }

  /** Applies the changes to the nodes since the last call. */
  #updateSenders({ nodes }: WorkloadStateView): void {
    for (const { key, after } of diffTrees(this.#knownNodes, nodes)) {
      const canSend = after?.description !== undefined && after.status.state !== "down";
      const group = after?.spec.Role === "manager" ? this.#managers : this.#workers;
      for (const ids of [this.#managers, this.#workers])
        if (canSend && ids === group) ids.add(key);
        else ids.delete(key);
    }
    this.#knownNodes = nodes;
  }

  /** Yields the known holders, then the managers, where most projects are deployed, then the rest. */
  *#listLikelySenders(name: string): Generator<string> {
    yield* this.#copies.listHolders(name);
    yield* this.#managers;
    yield* this.#workers;
  }

  /** Returns the next node for a search to ask, or `undefined` if it has asked them all. */
  #takeNextSender({ remaining, visited, excluded }: Search): string | undefined {
    for (let next = remaining.next(); next.done !== true; next = remaining.next()) {
      const id = next.value;
      const canSend = this.#managers.has(id) || this.#workers.has(id);
      if (!canSend || visited.has(id) || excluded.has(id)) continue;
      visited.add(id);
      return id;
    }
    return undefined;
  }

  #dropCandidate(search: Search, nodeId: string): void {
    search.candidates.delete(nodeId);
    this.#openByCandidate.delete(nodeId, search);
  }

  /** Hides a search from further offers. */
  #close(search: Search): void {
    for (const nodeId of search.candidates.keys()) this.#dropCandidate(search, nodeId);
    this.#openByName.delete(search.job.name, search);
  }

  #forget(search: Search): void {
    this.#close(search);
    this.#byReceiver.delete(search.receiverId, search);
    this.#searches.delete(search);
  }

  #expire(): void {
    const oldest = this.#clock.now() - SEARCH_EXPIRY_MS;
    for (const search of this.#searches) {
      if (search.requestedAt >= oldest) return;
      this.#forget(search);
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
