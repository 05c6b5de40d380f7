import {
  isEventAboutService,
  type JournalEvent,
  type JournalPage,
  type JournalPayload,
  type JournalRequest,
} from "../../model/index.ts";
import type { ChangeLog } from "../state/index.ts";
import { KeyEventIndex } from "./key-events.ts";
import { MAX_JOURNAL_BUFFER_BYTES, MAX_JOURNAL_BUFFER_EVENTS } from "./limits.ts";
import { JournalEventBuffer } from "./ring.ts";

interface JournalOptions {
  readonly id: string;
  readonly server: string;
  readonly wall: () => number;
  readonly changes: ChangeLog;
}

/**
 * A bounded in-memory log of recent events. Key writes stay in the change log, so that a busy store
 * does not evict rare events such as elections. Recording is cheap enough to run on every write.
 */
export class Journal {
  /** Identifies this run of the server. Changes on restart. */
  readonly id: string;
  readonly #server: string;
  readonly #wall: () => number;
  readonly #changes: ChangeLog;
  readonly #keys: KeyEventIndex;
  readonly #others = new JournalEventBuffer(MAX_JOURNAL_BUFFER_EVENTS, MAX_JOURNAL_BUFFER_BYTES);
  readonly #waiters = new Set<() => void>();
  #last = 0;

  constructor({ id, server, wall, changes }: JournalOptions) {
    this.#changes = changes;
    this.#keys = new KeyEventIndex(changes);
    this.id = id;
    this.#server = server;
    this.#wall = wall;
  }

  /** Records the key writes in the change log from `position` on. */
  recordKeyWrites(position: number): void {
    const now = this.#wall();
    for (let at = position; at < this.#changes.end; at++)
      if (this.#changes.get(at).kind !== "instance") this.#keys.push(++this.#last, now, at);
    if (this.#waiters.size > 0) this.#wake();
  }

  record(what: JournalPayload): void {
    // A `scale` event reserves the preceding ID for its `deployment` form. See `adaptScaleEvent`.
    this.#last += what.kind === "scale" ? 2 : 1;
    this.#others.push({ id: this.#last, at: this.#wall(), what });
    if (this.#waiters.size > 0) this.#wake();
  }

  /**
   * Returns the events that match the request and pass `isVisible`. Includes values only if
   * requested.
   */
  read(request: JournalRequest, isVisible: (what: JournalPayload) => boolean): JournalPage {
    const { journal, after, limit, kinds, key, values, service } = request;
    const isSameJournal = journal === "" || journal === this.id;
    const from = isSameJournal ? after : 0;
    const isWanted = ({ id, what }: JournalEvent): boolean =>
      id > from &&
      includesKind(kinds, what.kind) &&
      (key === undefined || affectsKey(what, key, values)) &&
      (service === undefined || isEventAboutService(what, service)) &&
      isVisible(what);
    const select = (event: JournalEvent): readonly JournalEvent[] =>
      adaptToReader(event, request).filter(isWanted);
    const wantsKeys = service === undefined && includesKind(kinds, "key");
    const wantsOthers = kinds.some((kind) => kind !== "key") || kinds.length === 0;
    const buffers = [...(wantsKeys ? [this.#keys] : []), ...(wantsOthers ? [this.#others] : [])];
    const found = buffers.flatMap((buffer) => findNewest(buffer, { after: from, limit, select }));
    const events = found.sort((a, b) => a.id - b.id).slice(-limit);
    return {
      journal: this.id,
      server: this.#server,
      last: this.#last,
      hasGap:
        !isSameJournal ||
        ((after > 0 || journal !== "") && buffers.some(({ dropped }) => dropped > after)),
      events: values && this.#changes.showsOldValues ? events : events.map(withoutValues),
    };
  }

  /** Registers a callback that runs once, on the next event. */
  onNext(run: () => void): Disposable {
    this.#waiters.add(run);
    return { [Symbol.dispose]: () => void this.#waiters.delete(run) };
  }

  #wake(): void {
    const waiting = [...this.#waiters];
    this.#waiters.clear();
    for (const run of waiting) run();
  }
}

function findNewest(
  buffer: Iterable<JournalEvent>,
  {
    after,
    limit,
    select,
  }: {
    readonly after: number;
    readonly limit: number;
    readonly select: (event: JournalEvent) => readonly JournalEvent[];
  },
): JournalEvent[] {
  const found: JournalEvent[] = [];
  for (const event of buffer) {
    if (event.id <= after || found.length >= limit) break;
    found.push(...select(event));
  }
  return found;
}

function includesKind(kinds: JournalRequest["kinds"], kind: JournalPayload["kind"]): boolean {
  return kinds.length === 0 || kinds.includes(kind);
}

/** Returns the forms of an event that the reader supports. There may be none. */
function adaptToReader(event: JournalEvent, request: JournalRequest): readonly JournalEvent[] {
  const { what } = event;
  if (what.kind === "scale") return adaptScaleEvent(event, what.service, request);
  if (request.workloads === true) return [event];
  if (what.kind === "deployment" && what.cause !== undefined) {
    // The parameters of the code would reveal the cause.
    const { causeCode: _code, ...visible } = what;
    return [{ ...event, what: { ...visible, cause: "" } }];
  }
  return what.kind === "task" ? [] : [event];
}

/**
 * Returns a `scale` event, the `deployment` event that earlier versions reported instead, or both.
 * A reader without a filter may predate `scale` events, so it receives both. They share a first ID,
 * which lets a newer reader replace one with the other.
 */
function adaptScaleEvent(
  event: JournalEvent,
  service: string,
  request: JournalRequest,
): readonly JournalEvent[] {
  const { id, at } = event;
  const what = { kind: "deployment", service, change: "changed", message: "" } as const;
  const deployment = { id: id - 1, at, what };
  if (request.workloads !== true || !includesKind(request.kinds, "scale")) return [deployment];
  if (request.kinds.length > 0 || request.service !== undefined) return [event];
  return [deployment, { ...event, merged: { count: 1, firstId: deployment.id, firstAt: at } }];
}

/**
 * Returns true if the event affects the key. This includes deletion of a tree that contains the
 * key.
 */
function affectsKey(what: JournalPayload, key: string, isExact: boolean): boolean {
  if (what.kind !== "key") return false;
  if (what.change === "delete-tree")
    return key.startsWith(what.key) || (!isExact && what.key.startsWith(key));
  return isExact ? what.key === key : what.key.startsWith(key);
}

function withoutValues(event: JournalEvent): JournalEvent {
  return event.what.kind === "key"
    ? { ...event, what: { ...event.what, value: undefined, before: undefined } }
    : event;
}
