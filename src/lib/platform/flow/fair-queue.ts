import { getCurrentActivity, markActivity } from "../../util/activity.ts";
import type { MaybeAsync } from "../../util/async/maybe-async.ts";
import { CancelledError, KvorumError } from "../../util/errors.ts";
import type { Clock } from "../interfaces.ts";
import { FLOW_LEVELS, type FlowLevel, type FlowLevelName, SMALL_REQUEST_BYTES } from "./levels.ts";
import { getLevelMeter, type LevelMeter } from "./queue-metrics.ts";

export interface QueuedRequest {
  /** Identifies the flow. It can be a token's secret, so it must never be logged or reported. */
  readonly caller: string;
  /** The kinds of one caller take turns, because applications can share a token or have none. */
  readonly kind?: string;
  readonly bytes?: number;
  /** The share of the capacity that it takes while it runs, if that differs from its size. */
  readonly runningBytes?: number;
  /** Within a kind, lower ranks go first. Equal ones keep their order of arrival. */
  readonly rank?: number;
  readonly onCancel?: ((cancel: () => void) => void) | undefined;
}

/** A running request's share of the capacity. Disposing of it is idempotent. */
export interface Permit extends Disposable {
  readonly level: FlowLevel;
  /** Set if the request could not wait. It then takes none of the capacity. */
  readonly isOutOfTurn?: true;
  /** Returns whether this caller, or one that runs no more than it does, has waiting requests. */
  isContended(): boolean;
}

/** The total cost of a group's requests, in the level's unit. */
interface Load {
  running: number;
  waiting: number;
}

interface Flow extends Load {
  readonly caller: string;
  /** The first lane has the next turn. */
  readonly lanes: Map<string, Lane>;
}

/** The requests of one caller and kind. */
interface Lane extends Load {
  readonly kind: string;
  readonly flow: Flow;
  readonly waiters: Waiter[];
}

interface Waiter {
  readonly rank: number;
  readonly start: () => void;
  readonly refuse: () => void;
}

/** Limits the running and waiting requests of one level, and lets their callers take turns. */
export class FairQueue {
  readonly #level: FlowLevel;
  readonly #meter: LevelMeter;
  readonly #clock: Pick<Clock, "now" | "after">;
  /** The flows that have requests. The first has the next turn. */
  readonly #flows = new Map<string, Flow>();
  readonly #total: Load = { running: 0, waiting: 0 };

  constructor(level: FlowLevelName, clock: Pick<Clock, "now" | "after">) {
    this.#level = FLOW_LEVELS[level];
    this.#meter = getLevelMeter(level);
    this.#clock = clock;
  }

  get load(): Readonly<Load> {
    return this.#total;
  }

  /** Runs `work` in its turn, which may be synchronously. Rejects like `acquire`. */
  async run<T>(request: QueuedRequest, work: () => MaybeAsync<T>): Promise<T> {
    const { kind, name } = getCurrentActivity();
    const turn = this.acquire(request);
    using _permit = turn instanceof Promise ? await turn : turn;
    markActivity(kind, name);
    return await work();
  }

  /**
   * Returns a permit, or a promise if the request must wait. That rejects with `CancelledError` if
   * the caller cancels, and with code `too-many-requests` after a timeout or if the queue is full.
   * At a level without an error text, the last two cases resolve with a permit out of turn.
   */
  acquire(request: QueuedRequest): Permit | Promise<Permit> {
    const lane = this.#getLane(request);
    const bytes = Math.max(Math.ceil(request.bytes ?? 0), SMALL_REQUEST_BYTES);
    const cost = this.#level.unit === "bytes" ? bytes : 1;
    if (this.#hasRoom(lane.flow, lane.running))
      return this.#grant(lane, request.runningBytes ?? cost);
    const turn = this.#enqueue(lane, cost, request);
    while (this.#total.waiting > this.#level.maxWaiting) {
      const { lanes } = findLongest(this.#flows);
      findLongest(lanes).waiters.at(-1)?.refuse();
    }
    return turn;
  }

  /**
   * Leaves room for others even if the running requests hang: a lane stops at half of the capacity
   * that other flows leave, and a flow with many lanes at two thirds.
   */
  #hasRoom(flow: Flow, runningInLane: number): boolean {
    const free = this.#level.capacity - this.#total.running;
    return flow.running + runningInLane < 2 * free;
  }

  #grant(lane: Lane, cost: number): Permit {
    const { flow } = lane;
    this.#addLoad(lane, "running", cost);
    moveToEnd(this.#flows, flow.caller, flow);
    moveToEnd(flow.lanes, lane.kind, lane);
    let isHeld = true;
    return {
      level: this.#level,
      isContended: () =>
        [...this.#flows.values()].some(
          (other) => other.waiting > 0 && other.running <= flow.running,
        ),
      [Symbol.dispose]: () => {
        if (!isHeld) return;
        isHeld = false;
        this.#addLoad(lane, "running", -cost);
        for (let next = this.#findNext(); next !== undefined; next = this.#findNext()) next.start();
      },
    };
  }

  /** Returns the waiter whose turn it is. It skips only flows and lanes that hold permits. */
  #findNext(): Waiter | undefined {
    if (this.#total.waiting === 0 || this.#total.running >= this.#level.capacity) return undefined;
    for (const flow of this.#flows.values()) {
      if (!this.#hasRoom(flow, 0)) continue;
      for (const lane of flow.lanes.values())
        if (lane.waiting > 0 && this.#hasRoom(flow, lane.running)) return lane.waiters[0];
    }
    return undefined;
  }

  #enqueue(lane: Lane, cost: number, request: QueuedRequest): Promise<Permit> {
    const { timeoutMs, error } = this.#level;
    const { rank = 0, onCancel } = request;
    const { waiters } = lane;
    const since = this.#clock.now();
    return new Promise((resolve, reject) => {
      let isWaiting = true;
      const dequeue = (): void => {
        isWaiting = false;
        timer?.[Symbol.dispose]();
        if (waiters[0] === waiter) waiters.shift();
        else waiters.splice(waiters.lastIndexOf(waiter), 1);
        this.#addLoad(lane, "waiting", -cost);
        this.#meter.length -= 1;
      };
      const start = (): void => {
        resolve(this.#grant(lane, request.runningBytes ?? cost));
        dequeue();
        for (const { wait } of this.#meter.series.values()) wait.observe(this.#clock.now() - since);
      };
      const refuse = (): void => {
        dequeue();
        if (error === undefined) return resolve(createOutOfTurnPermit(this.#level));
        for (const { rejected } of this.#meter.series.values()) rejected.add(1);
        reject(new KvorumError("too-many-requests", error));
      };
      const waiter: Waiter = { rank, start, refuse };
      const timer = timeoutMs === undefined ? undefined : this.#clock.after(timeoutMs, refuse);
      waiters.splice(waiters.findLastIndex((other) => other.rank <= rank) + 1, 0, waiter);
      this.#addLoad(lane, "waiting", cost);
      this.#meter.length += 1;
      onCancel?.(() => {
        if (!isWaiting) return;
        dequeue();
        reject(new CancelledError());
      });
    });
  }

  #getLane({ caller, kind = "" }: QueuedRequest): Lane {
    const flow = this.#flows.get(caller) ?? { caller, lanes: new Map(), running: 0, waiting: 0 };
    const lane: Lane = flow.lanes.get(kind) ?? { kind, flow, waiters: [], running: 0, waiting: 0 };
    this.#flows.set(caller, flow);
    flow.lanes.set(kind, lane);
    return lane;
  }

  /** Changes the load of a lane, its flow and the queue, and forgets those that become empty. */
  #addLoad(lane: Lane, state: keyof Load, cost: number): void {
    const { flow } = lane;
    for (const load of [lane, flow, this.#total]) load[state] += cost;
    if (lane.running + lane.waiting === 0) flow.lanes.delete(lane.kind);
    if (flow.lanes.size === 0) this.#flows.delete(flow.caller);
  }
}

function createOutOfTurnPermit(level: FlowLevel): Permit {
  return { level, isOutOfTurn: true, isContended: () => false, [Symbol.dispose]: () => undefined };
}

/** Returns the group with the most waiting. Of equal ones, it picks that whose turn comes last. */
function findLongest<Group extends Load>(groups: ReadonlyMap<string, Group>): Group {
  return [...groups.values()].reduce((a, b) => (b.waiting >= a.waiting ? b : a));
}

function moveToEnd<Group>(groups: Map<string, Group>, key: string, group: Group): void {
  groups.delete(key);
  groups.set(key, group);
}
