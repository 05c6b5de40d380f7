import { type Clock, pause } from "../platform/index.ts";
import { isJsonObject, type JsonValue } from "../util/json.ts";
import { parseJson } from "../util/json-parse.ts";
import type { Engine } from "./engine.ts";
import { EVENT_MAX_BYTES, EVENTS_RETRY_MAX_MS, EVENTS_RETRY_MIN_MS, EVENTS_SILENCE_MS } from "./limits.ts";

export interface EngineEvent {
  /** `container`, `image`, `network` … */
  readonly type: string;
  /** Such as `die`, or `health_status: healthy`. */
  readonly action: string;
  readonly id: string;
  /** Labels of the object among others; `exitCode` of a container that died. */
  readonly attributes: Readonly<Record<string, string>>;
  /** Nanoseconds since 1970. */
  readonly at: bigint;
}

export interface EventsOptions {
  readonly clock: Clock;
  /** As `GET /events` takes them. */
  readonly filters: Readonly<Record<string, readonly string[]>>;
  readonly signal: AbortSignal;
  onEvent(event: EngineEvent): void;
  /** The engine is heard (again). What happened meanwhile may be lost: it keeps 256 events. Compare all that matters now. */
  onConnected(): void;
  /** The engine is not heard any more; it is tried again until the signal is given. */
  onLost(error: unknown): void;
}

/** Hears the engine's events until the signal is given: begins again where it stopped, and gives none twice. */
export async function followEvents(engine: Engine, options: EventsOptions): Promise<void> {
  const { clock, signal } = options;
  const sources = new EventPosition();
  for (let waitMs = EVENTS_RETRY_MIN_MS; !signal.aborted; waitMs = Math.min(2 * waitMs, EVENTS_RETRY_MAX_MS)) {
    let heard = false;
    const error = await hear(engine, options, {
      sources,
      onOpen: () => {
        heard = true;
        options.onConnected();
      },
    }).catch((fault: unknown) => fault);
    if (signal.aborted) return;
    if (heard) waitMs = EVENTS_RETRY_MIN_MS;
    options.onLost(error);
    await pause(clock, waitMs, signal);
  }
}

interface Hearing {
  readonly sources: EventPosition;
  readonly onOpen: () => void;
}

/** One connection, to its end. */
async function hear(engine: Engine, { clock, filters, signal, onEvent }: EventsOptions, { sources, onOpen }: Hearing): Promise<void> {
  const query = new URLSearchParams({ filters: JSON.stringify(filters), ...sources.since() });
  const stream = await engine.stream({ method: "GET", path: `/events?${query}`, signal });
  let timer: Disposable | undefined;
  const listen = (): void => {
    timer?.[Symbol.dispose]();
    timer = clock.after(EVENTS_SILENCE_MS, () => {
      engine.call({ method: "GET", path: "/_ping", timeoutMs: EVENTS_SILENCE_MS, signal }).then(listen, (error: Error) => stream.destroy(error));
    });
  };
  try {
    onOpen();
    listen();
    let rest = "";
    stream.setEncoding("utf8");
    for await (const piece of stream as AsyncIterable<string>) {
      listen();
      const lines = (rest + piece).split("\n");
      rest = lines.pop() ?? "";
      if (rest.length > EVENT_MAX_BYTES) throw new Error(`The engine sent an event of more than ${EVENT_MAX_BYTES} bytes`);
      for (const line of lines) {
        const event = line.trim() === "" ? undefined : eventOf(parseJson(line));
        if (event !== undefined && sources.isNew(event)) onEvent(event);
      }
    }
  } finally {
    timer?.[Symbol.dispose]();
    stream.destroy();
  }
}

/** Where the stream stopped. `since` is inclusive, so the last moment's events come again. */
class EventPosition {
  #at = 0n;
  readonly #last = new Set<string>();

  since(): { readonly since?: string } {
    return this.#at === 0n ? {} : { since: `${this.#at / 1_000_000_000n}.${String(this.#at % 1_000_000_000n).padStart(9, "0")}` };
  }

  isNew({ at, id, action }: EngineEvent): boolean {
    if (at > this.#at) {
      this.#at = at;
      this.#last.clear();
    }
    const key = `${at} ${id} ${action}`;
    if (this.#last.has(key)) return false;
    if (at === this.#at) this.#last.add(key);
    return true;
  }
}

function eventOf(value: JsonValue): EngineEvent | undefined {
  if (!isJsonObject(value)) return undefined;
  const { Type: type, Action: action, Actor: actor, timeNano } = value;
  if (typeof type !== "string" || typeof action !== "string" || !isJsonObject(actor)) return undefined;
  const attributes = isJsonObject(actor["Attributes"]) ? actor["Attributes"] : {};
  return {
    type,
    action,
    id: String(actor["ID"] ?? ""),
    attributes: Object.fromEntries(Object.entries(attributes).map(([name, one]) => [name, String(one)])),
    at: typeof timeNano === "bigint" || typeof timeNano === "number" ? BigInt(timeNano) : 0n,
  };
}
