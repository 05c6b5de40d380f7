import { type Clock, sleepUnlessAborted } from "../platform/index.ts";
import { Backoff } from "../util/async/backoff.ts";
import { parseJson } from "../util/encoding/json-parse.ts";
import { asJsonObject, isJsonObject, type JsonValue } from "../util/json.ts";
import { mapValues } from "../util/objects.ts";
import type { DockerClient } from "./engine.ts";

/**
 * Maximum event size. An event is a few hundred bytes, or a few kilobytes with container labels.
 */
const EVENT_MAX_BYTES = 4 * 1024 * 1024;
/** Idle time on the event stream after which the engine is pinged, to detect a dead TCP peer. */
const EVENT_STREAM_IDLE_TIMEOUT_MS = 30_000;
/** Initial delay before reopening the event stream. Doubles up to `EVENTS_RETRY_MAX_MS`. */
const EVENTS_RETRY_MIN_MS = 50;
const EVENTS_RETRY_MAX_MS = 2_000;

interface EngineEvent {
  /** `container`, `image`, `network` … */
  readonly type: string;
  /** The event action, such as `die` or `health_status: healthy`. */
  readonly action: string;
  readonly id: string;
  /** Includes the object's labels, and `exitCode` for a container that exited. */
  readonly attributes: Readonly<Record<string, string>>;
  /** Nanoseconds since 1970. */
  readonly at: bigint;
}

export interface DockerEventStreamOptions {
  readonly clock: Clock;
  /** Filters in the format of `GET /events`. */
  readonly filters: Readonly<Record<string, readonly string[]>>;
  readonly signal: AbortSignal;
  onEvent(event: EngineEvent): void;
  /**
   * Called on every connect and reconnect. The engine buffers only 256 events, so events may have
   * been lost while disconnected and the caller must resynchronize.
   */
  onConnected(): void;
  /** Called once for each outage. Reconnection is retried until the signal aborts. */
  onLost(error: unknown): void;
}

/**
 * Streams engine events until the signal aborts. Resumes after a disconnect without delivering
 * duplicates.
 */
export async function followDockerEvents(
  engine: DockerClient,
  options: DockerEventStreamOptions,
): Promise<void> {
  const { clock, signal } = options;
  const position = new EventPosition();
  const backoff = new Backoff(EVENTS_RETRY_MIN_MS, EVENTS_RETRY_MAX_MS);
  for (let isFirstAttempt = true; !signal.aborted; isFirstAttempt = false) {
    let connected = false;
    const error = await readEventStream(engine, options, {
      sources: position,
      onOpen: () => {
        connected = true;
        options.onConnected();
      },
    }).catch((cause: unknown) => cause);
    if (signal.aborted) return;
    if (connected) backoff.reset();
    if (connected || isFirstAttempt) options.onLost(error);
    await sleepUnlessAborted(clock, backoff.nextMs(), signal);
  }
}

interface EventStreamState {
  readonly sources: EventPosition;
  readonly onOpen: () => void;
}

/** Reads events from one connection until it closes. */
async function readEventStream(
  engine: DockerClient,
  { clock, filters, signal, onEvent }: DockerEventStreamOptions,
  { sources: position, onOpen }: EventStreamState,
): Promise<void> {
  const query = new URLSearchParams({ filters: JSON.stringify(filters), ...position.since() });
  const stream = await engine.stream({ method: "GET", path: `/events?${query}`, signal });
  let timer: Disposable | undefined;
  const resetIdleTimer = (): void => {
    timer?.[Symbol.dispose]();
    timer = clock.after(EVENT_STREAM_IDLE_TIMEOUT_MS, () => {
      engine
        .call({ method: "GET", path: "/_ping", timeoutMs: EVENT_STREAM_IDLE_TIMEOUT_MS, signal })
        .then(resetIdleTimer, (error: Error) => stream.destroy(error));
    });
  };
  try {
    onOpen();
    resetIdleTimer();
    let rest = "";
    stream.setEncoding("utf8");
    for await (const chunk of stream as AsyncIterable<string>) {
      resetIdleTimer();
      const lines = (rest + chunk).split("\n");
      rest = lines.pop() ?? "";
      if (rest.length > EVENT_MAX_BYTES)
        throw new Error(`The engine sent an event of more than ${EVENT_MAX_BYTES} bytes`);
      for (const line of lines) {
        const event = line.trim() === "" ? undefined : parseEvent(parseJson(line));
        if (event !== undefined && position.isNew(event)) onEvent(event);
      }
    }
  } finally {
    timer?.[Symbol.dispose]();
    stream.destroy();
  }
}

/**
 * Tracks the position at which to resume the event stream. Docker's `since` parameter is inclusive,
 * so the engine resends the events with the last timestamp and this class filters out the
 * duplicates.
 */
class EventPosition {
  #at = 0n;
  readonly #last = new Set<string>();

  since(): { readonly since?: string } {
    return this.#at === 0n
      ? {}
      : {
          since: `${this.#at / 1_000_000_000n}.${String(this.#at % 1_000_000_000n).padStart(9, "0")}`,
        };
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

function parseEvent(value: JsonValue): EngineEvent | undefined {
  if (!isJsonObject(value)) return undefined;
  const { Type: type, Action: action, Actor: actor, timeNano } = value;
  if (typeof type !== "string" || typeof action !== "string" || !isJsonObject(actor))
    return undefined;
  const attributes = asJsonObject(actor["Attributes"]);
  return {
    type,
    action,
    id: String(actor["ID"] ?? ""),
    attributes: mapValues(attributes, (one) => String(one)),
    at: typeof timeNano === "bigint" || typeof timeNano === "number" ? BigInt(timeNano) : 0n,
  };
}
