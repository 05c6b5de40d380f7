import type { BroadcastQueue } from "./broadcasts.ts";
import { DeduplicationBuffer } from "./event-buffer.ts";
import { LamportClock } from "./lamport.ts";
import type { LamportTime, QueryResponse, SerfQueryMessage } from "./messages.ts";
import type { OutgoingQuery, SerfEffect, SerfOptions } from "./serf-types.ts";

const FLAG_ACK = 1;
const FLAG_NO_BROADCAST = 2;
const RESPONSE_ACK = 1;
const NANOS_PER_MS = 1_000_000n;
/**
 * Multiplier for the default query timeout: gossip interval × multiplier × ceil(log10(live members
 * + 1)).
 */
const TIMEOUT_MULT = 16;

/** Returns the default query timeout for a pool of the specified size. */
export function computeDefaultQueryTimeoutMs(gossipIntervalMs: number, alive: number): number {
  return gossipIntervalMs * TIMEOUT_MULT * Math.ceil(Math.log10(alive + 1));
}

interface PendingQuery {
  readonly ltime: LamportTime;
  readonly deadlineMs: number;
  readonly responded: Set<string>;
}
interface Context {
  readonly options: SerfOptions;
  readonly queue: BroadcastQueue;
  readonly emit: (effect: SerfEffect) => void;
  readonly firstTime: LamportTime | undefined;
}

/** Sends and handles Serf queries and their responses. */
export class SerfQueryHandler {
  readonly clock: LamportClock;
  readonly #context: Context;
  readonly #seen = new DeduplicationBuffer<number>((a, b) => a === b);
  readonly #pending = new Map<number, PendingQuery>();
  readonly #minTime: LamportTime;

  constructor(context: Context) {
    this.#context = context;
    this.#minTime = context.firstTime === undefined ? 0n : context.firstTime + 1n;
    this.clock = new LamportClock(context.firstTime === undefined ? 1n : context.firstTime + 1n);
  }

  get dueMs(): number {
    let due = Number.POSITIVE_INFINITY;
    for (const { deadlineMs } of this.#pending.values()) due = Math.min(due, deadlineMs);
    return due;
  }

  start(request: OutgoingQuery, nowMs: number): void {
    const { options, queue } = this.#context;
    const { id, name, payload, relayFactor } = request;
    const query: SerfQueryMessage = {
      kind: "query",
      ltime: this.clock.increment(),
      id,
      addr: options.address.ip,
      port: options.address.port,
      sourceNode: options.name,
      filters: undefined,
      flags: 0,
      relayFactor,
      timeoutNs: BigInt(Math.round(request.timeoutMs)) * NANOS_PER_MS,
      name,
      payload,
    };
    this.#pending.set(id, {
      ltime: query.ltime,
      deadlineMs: nowMs + request.timeoutMs,
      responded: new Set(),
    });
    this.#handle(query, nowMs);
    queue.add({ bytes: options.wrap(query) });
  }

  /** Handles a query and rebroadcasts it, even if its filters exclude this node. */
  receive(query: SerfQueryMessage, nowMs: number): void {
    if (this.#handle(query, nowMs) && (query.flags & FLAG_NO_BROADCAST) === 0)
      this.#context.queue.add({ bytes: this.#context.options.wrap(query) });
  }

  respond(query: SerfQueryMessage, payload: Uint8Array): void {
    this.#reply(query, payload, 0);
  }

  response(message: QueryResponse): void {
    const pending = this.#pending.get(message.id);
    if (pending === undefined || pending.ltime !== message.ltime) return;
    if ((message.flags & RESPONSE_ACK) !== 0 || pending.responded.has(message.from)) return;
    pending.responded.add(message.from);
    this.#context.emit({
      kind: "answered",
      id: message.id,
      from: message.from,
      payload: message.payload,
    });
  }

  tick(nowMs: number): void {
    for (const [id, { deadlineMs }] of this.#pending) {
      if (deadlineMs > nowMs) continue;
      this.#pending.delete(id);
      this.#context.emit({ kind: "asking-done", id });
    }
  }

  /** Returns true if the query has not been seen before. */
  #handle(query: SerfQueryMessage, nowMs: number): boolean {
    this.clock.witness(query.ltime);
    if (query.ltime < this.#minTime || !this.#seen.add(query.ltime, query.id, this.clock.now))
      return false;
    if (!this.#context.options.matches(query.filters)) return true;
    if ((query.flags & FLAG_ACK) !== 0) this.#reply(query, undefined, RESPONSE_ACK);
    this.#context.emit({
      kind: "asked",
      query,
      deadlineMs: nowMs + Number(query.timeoutNs / NANOS_PER_MS),
    });
    return true;
  }

  #reply(query: SerfQueryMessage, payload: Uint8Array | undefined, flags: number): void {
    const { options, emit } = this.#context;
    const response: QueryResponse = {
      kind: "response",
      ltime: query.ltime,
      id: query.id,
      from: options.name,
      flags,
      payload,
    };
    const to = { ip: query.addr ?? new Uint8Array(), port: query.port };
    emit({ kind: "send", to, message: options.wrap(response) });
    if (query.relayFactor > 0)
      emit({
        kind: "relay",
        to,
        toName: query.sourceNode,
        message: response,
        factor: query.relayFactor,
      });
  }
}
