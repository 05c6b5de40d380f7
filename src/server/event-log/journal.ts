import type { Happening, JournalEvent, JournalPage, JournalRequest } from "../../model/index.ts";
import { KeyRing } from "./key-ring.ts";
import { LANE_EVENTS, VALUE_BYTES } from "./limits.ts";
import { Ring } from "./ring.ts";

/**
 * What happened lately, in bounded memory. Writes to keys have a lane of their own, so that a busy store does not push last night's election out. Noting an event
 * is cheap enough for every write, and nobody is told unless somebody waits.
 */
export class Journal {
  /** Of this start of the server. */
  readonly id: string;
  readonly #server: string;
  readonly #wall: () => number;
  readonly #keys = new KeyRing(LANE_EVENTS, VALUE_BYTES);
  readonly #others = new Ring(LANE_EVENTS, VALUE_BYTES);
  readonly #waiting = new Set<() => void>();
  #last = 0;

  constructor({ id, server, wall }: { readonly id: string; readonly server: string; readonly wall: () => number }) {
    this.id = id;
    this.#server = server;
    this.#wall = wall;
  }

  note(what: Happening): void {
    this.#last += 1;
    if (what.kind === "key") this.#keys.push(this.#last, this.#wall(), what);
    else this.#others.push({ id: this.#last, at: this.#wall(), what });
    if (this.#waiting.size > 0) this.#wake();
  }

  /** Those that are asked for and that `isVisible` lets through. Values are there only where they are asked for. */
  read({ journal, after, limit, kinds, key, values }: JournalRequest, isVisible: (what: Happening) => boolean): JournalPage {
    const isOurs = journal === "" || journal === this.id;
    const from = isOurs ? after : 0;
    const isWanted = ({ what }: JournalEvent): boolean =>
      (kinds.length === 0 || kinds.includes(what.kind)) && (key === undefined || concerns(what, key, values)) && isVisible(what);
    const wantsKeys = kinds.length === 0 || kinds.includes("key");
    const wantsOthers = kinds.some((kind) => kind !== "key") || kinds.length === 0;
    const lanes = [...(wantsKeys ? [this.#keys] : []), ...(wantsOthers ? [this.#others] : [])];
    const found = lanes.flatMap((lane) => newest(lane, { after: from, limit, isWanted }));
    const events = found.sort((a, b) => a.id - b.id).slice(-limit);
    return {
      journal: this.id,
      server: this.#server,
      last: this.#last,
      hasGap: !isOurs || ((after > 0 || journal !== "") && lanes.some(({ dropped }) => dropped > after)),
      events: values ? events : events.map(withoutValues),
    };
  }

  /** Calls once, at the next event. */
  onNext(run: () => void): Disposable {
    this.#waiting.add(run);
    return { [Symbol.dispose]: () => void this.#waiting.delete(run) };
  }

  #wake(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const run of waiting) run();
  }
}

function newest(
  lane: Iterable<JournalEvent>,
  { after, limit, isWanted }: { readonly after: number; readonly limit: number; readonly isWanted: (event: JournalEvent) => boolean },
): JournalEvent[] {
  const found: JournalEvent[] = [];
  for (const event of lane) {
    if (event.id <= after || found.length === limit) break;
    if (isWanted(event)) found.push(event);
  }
  return found;
}

/** A key is concerned as well when all below a beginning of it was deleted. */
function concerns(what: Happening, key: string, isWhole: boolean): boolean {
  if (what.kind !== "key") return false;
  if (what.change === "delete-tree") return key.startsWith(what.key) || (!isWhole && what.key.startsWith(key));
  return isWhole ? what.key === key : what.key.startsWith(key);
}

function withoutValues(event: JournalEvent): JournalEvent {
  return event.what.kind === "key" ? { ...event, what: { ...event.what, value: undefined, before: undefined } } : event;
}
