import { assertNever } from "../../../lib/util/assert.ts";
import { BroadcastQueue } from "./broadcasts.ts";
import { DeduplicationBuffer, type SeenEvent, toPushPullEventSlots } from "./event-buffer.ts";
import { LamportClock } from "./lamport.ts";
import { MAX_RELAY_MESSAGE_BYTES } from "./limits.ts";
import { areBytesEqual } from "./members.ts";
import type { LamportTime, SerfMessage, SerfState, UserEvent } from "./messages.ts";
import { SerfQueryHandler } from "./queries.ts";
import { SerfMemberTracker } from "./serf-members.ts";
import type {
  LamportClocks,
  SerfEffect,
  SerfEvent,
  SerfMember,
  SerfOptions,
} from "./serf-types.ts";

/**
 * Maximum depth of a broadcast queue, beyond which the most-transmitted broadcasts are dropped. As
 * in Consul, large pools raise the limit to twice the member count.
 */
const QUEUE_MAX = 4096;
const QUEUE_CHECK_MS = 30_000;
/** The memberlist type byte that identifies a user message. */
const USER = 8;

/**
 * The Serf 0.9.4 layer on top of the membership core: join and leave intents ordered by Lamport
 * time, user events, queries and tombstones.
 */
export class SerfCore {
  readonly #options: SerfOptions;
  readonly #clock: LamportClock;
  readonly #eventClock: LamportClock;
  readonly #intents: BroadcastQueue;
  readonly #events: BroadcastQueue;
  readonly #queryQueue: BroadcastQueue;
  readonly #members: SerfMemberTracker;
  readonly #queries: SerfQueryHandler;
  readonly #seenEvents = new DeduplicationBuffer<SeenEvent>(
    (a, b) => a.name === b.name && areBytesEqual(a.payload, b.payload),
  );
  #minEventTime: LamportTime;
  #queuesCheckedMs: number;
  #effects: SerfEffect[] = [];
  #nowMs: number;

  constructor(options: SerfOptions, nowMs: number) {
    const queue = (): BroadcastQueue =>
      new BroadcastQueue(options.retransmitMult, options.poolSize);
    const emit = (effect: SerfEffect): void => void this.#effects.push(effect);
    this.#options = options;
    this.#nowMs = nowMs;
    this.#queuesCheckedMs = nowMs;
    this.#clock = new LamportClock(nextTime(options.clocks?.member));
    this.#eventClock = new LamportClock(nextTime(options.clocks?.event));
    this.#minEventTime = options.clocks === undefined ? 0n : options.clocks.event + 1n;
    [this.#intents, this.#queryQueue, this.#events] = [queue(), queue(), queue()];
    this.#members = new SerfMemberTracker(
      { options, clock: this.#clock, intents: this.#intents, emit },
      nowMs,
    );
    this.#queries = new SerfQueryHandler({
      options,
      queue: this.#queryQueue,
      emit,
      firstTime: options.clocks?.query,
    });
  }

  get clocks(): LamportClocks {
    return { member: this.#clock.now, event: this.#eventClock.now, query: this.#queries.clock.now };
  }

  get dueMs(): number {
    if (this.#effects.length > 0) return this.#nowMs;
    return Math.min(
      this.#members.dueMs,
      this.#queries.dueMs,
      this.#queuesCheckedMs + QUEUE_CHECK_MS,
    );
  }

  members(): readonly SerfMember[] {
    return this.#members.all();
  }

  member(name: string): SerfMember | undefined {
    return this.#members.get(name);
  }

  hasDeparted(name: string): boolean {
    return this.#members.hasDeparted(name);
  }

  /**
   * Returns queued broadcasts that fit in `limitBytes`: intents first, then queries, then events.
   */
  broadcasts(limitBytes: number): readonly Uint8Array[] {
    const taken: Uint8Array[] = [];
    let remainingBytes = limitBytes;
    for (const queue of [this.#intents, this.#queryQueue, this.#events]) {
      for (const message of queue.take(remainingBytes)) {
        taken.push(message);
        remainingBytes -= message.length + 2;
      }
    }
    return taken;
  }

  /** The depth of each broadcast queue. */
  get queued(): { readonly intents: number; readonly queries: number; readonly events: number } {
    return {
      intents: this.#intents.size,
      queries: this.#queryQueue.size,
      events: this.#events.size,
    };
  }

  /**
   * Processes an event and returns all pending effects, including any that `broadcasts` produced
   * since the last step.
   */
  step(event: SerfEvent, nowMs: number): readonly SerfEffect[] {
    this.#nowMs = nowMs;
    this.#dispatch(event);
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  /** Returns the Serf state for a push/pull. */
  localState(): SerfState {
    return {
      kind: "state",
      ltime: this.#clock.now,
      ...this.#members.intents(),
      eventLTime: this.#eventClock.now,
      events: toPushPullEventSlots(this.#seenEvents),
      queryLTime: this.#queries.clock.now,
    };
  }

  #dispatch(event: SerfEvent): void {
    switch (event.kind) {
      case "tick":
        return this.#tick();
      case "member":
        return this.#members.membership(event.change, event.member, this.#nowMs);
      case "message":
        return this.#message(event.message);
      case "merge":
        return this.#merge(event.state, event.ignoreOld);
      case "joined":
        return this.#members.announceJoin(this.#nowMs);
      case "leave":
        return this.#members.announceLeave(this.#nowMs);
      case "force-leave":
        return this.#members.forceLeave(event.node, event.prune, this.#nowMs);
      case "fire":
        return this.#fire(event);
      case "ask":
        return this.#queries.start(event.query, this.#nowMs);
      case "answer":
        return this.#queries.respond(event.query, event.payload);
      default:
        return assertNever(event);
    }
  }

  #message(message: SerfMessage): void {
    switch (message.kind) {
      case "join":
      case "leave":
        if (this.#members.intent(message, this.#nowMs))
          this.#intents.add({ bytes: this.#options.wrap(message) });
        return;
      case "event":
        if (this.#deliver(message)) this.#events.add({ bytes: this.#options.wrap(message) });
        return;
      case "query":
        return this.#queries.receive(message, this.#nowMs);
      case "response":
        return this.#queries.response(message);
      case "relay":
        if (message.inner.length === 0 || message.inner.length > MAX_RELAY_MESSAGE_BYTES) return;
        return void this.#effects.push({
          kind: "send",
          to: { ip: message.ip ?? new Uint8Array(), port: message.port },
          message: Uint8Array.of(USER, ...message.inner),
        });
      case "state":
      case "conflict":
      case "key-request":
      case "key-response":
        return; // These messages are valid only inside a push/pull, query or response.
      default:
        return assertNever(message);
    }
  }

  #fire(event: {
    readonly name: string;
    readonly payload: Uint8Array;
    readonly coalesce: boolean;
  }): void {
    const message: UserEvent = {
      kind: "event",
      ltime: this.#eventClock.increment(),
      name: event.name,
      payload: event.payload,
      coalesce: event.coalesce,
    };
    this.#deliver(message);
    this.#events.add({ bytes: this.#options.wrap(message) });
  }

  /** Delivers an event unless it has been seen before. Returns true if the event was delivered. */
  #deliver(event: UserEvent): boolean {
    this.#eventClock.witness(event.ltime);
    if (event.ltime < this.#minEventTime) return false;
    if (
      !this.#seenEvents.add(
        event.ltime,
        { name: event.name, payload: event.payload },
        this.#eventClock.now,
      )
    )
      return false;
    this.#effects.push({ kind: "event", event });
    return true;
  }

  #merge(state: SerfState, ignoreOld: boolean): void {
    for (const [clock, time] of [
      [this.#clock, state.ltime],
      [this.#eventClock, state.eventLTime],
      [this.#queries.clock, state.queryLTime],
    ] as const) {
      if (time > 0n) clock.witness(time - 1n);
    }
    this.#members.merge(state, this.#nowMs);
    if (ignoreOld && state.eventLTime > this.#minEventTime) this.#minEventTime = state.eventLTime;
    const slots = (state.events ?? []).filter((slot) => slot !== undefined);
    // Sort by time because the slots form a ring buffer that may have wrapped.
    for (const slot of slots.toSorted((a, b) => compareTimes(a.ltime, b.ltime))) {
      for (const { name, payload } of slot.events ?? [])
        this.#deliver({ kind: "event", ltime: slot.ltime, name, payload, coalesce: false });
    }
  }

  #tick(): void {
    this.#members.tick(this.#nowMs);
    this.#queries.tick(this.#nowMs);
    if (this.#nowMs < this.#queuesCheckedMs + QUEUE_CHECK_MS) return;
    this.#queuesCheckedMs = this.#nowMs;
    const limit = Math.max(QUEUE_MAX, 2 * this.#options.poolSize());
    for (const queue of [this.#intents, this.#queryQueue, this.#events]) queue.prune(limit);
  }
}

/**
 * Orders the Serf messages of one datagram so that user events come last, sorted by Lamport time.
 * Sorting is needed because senders order messages by size and then newest first. Serf simply
 * reverses that order, which is chronological only for events of equal size.
 */
export function sortEventsByTime(messages: readonly SerfMessage[]): readonly SerfMessage[] {
  const events = messages.filter((message) => message.kind === "event");
  if (events.length < 2) return messages;
  return [
    ...messages.filter((message) => message.kind !== "event"),
    ...events.toSorted((a, b) => compareTimes(a.ltime, b.ltime)),
  ];
}

function compareTimes(a: LamportTime, b: LamportTime): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function nextTime(time: LamportTime | undefined): LamportTime {
  return time === undefined ? 1n : time + 1n;
}
