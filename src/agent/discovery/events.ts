import {
  DEFAULT_MAX_EVENT_BYTES,
  decodeUserEvent,
  encodeUserEvent,
  type GossipService,
  type GossipUserEvent,
  matchesUserEventFilters,
} from "../../cluster/gossip/index.ts";
import type { Logger, RandomSource } from "../../lib/platform/index.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import { Re2Pattern } from "../../lib/util/re2-pattern.ts";
import { formatUuid } from "../../lib/util/uuid.ts";
import {
  type AgentEvent,
  type FireEventRequest,
  REMOTE_EXEC_EVENT,
  type RpcBackend,
  type UserEventBody,
} from "../../model/index.ts";

/** Number of recent user events that an agent buffers. Matches Consul. */
const USER_EVENT_BUFFER_SIZE = 256;

/** The fields of a local service that event filters match against. */
export interface AgentService {
  readonly name: string;
  readonly tags: readonly string[];
}

export interface UserEventManagerOptions {
  readonly nodeName: string;
  /** Returns the agent's current services. */
  readonly services: () => readonly AgentService[];
  /** Sends events to a server in the target datacenter, which broadcasts them in its pool. */
  readonly backend: Pick<RpcBackend, "call">;
  readonly random: RandomSource;
  /** Handles `exec` requests. Absent if remote exec is disabled. */
  readonly remoteExec?: (event: Pick<UserEventBody, "id" | "payload">) => void;
  readonly logger: Logger;
}

const VERSION = 1;

/**
 * Fires user events, buffers the most recent ones addressed to this agent, and notifies waiters of
 * new ones.
 */
export class UserEventManager {
  readonly #options: UserEventManagerOptions;
  readonly #recent: AgentEvent[] = [];
  readonly #waiting = new Set<() => void>();

  constructor(options: UserEventManagerOptions) {
    this.#options = options;
  }

  /**
   * Resolves once the event has been sent. Rejects with code `bad-request` if it has no name, and
   * with `internal` and Consul's message if a filter is invalid or the event is too large.
   */
  async fire({ datacenter, token, ...event }: FireEventRequest): Promise<AgentEvent> {
    if (event.name === "") throw new BadRequestError("User event missing name");
    validateFilters(event);
    // As in Consul, the version bits of the ID are not set.
    const id = formatUuid(this.#options.random.bytes(16));
    await this.#options.backend.call("Event.Fire", {
      ...encodeUserEvent({ ...event, id }),
      options: { datacenter, token },
    });
    return { ...event, id, version: VERSION, ltime: 0n };
  }

  /**
   * Handles a gossip event. Ignores it unless it is a user event whose filters match this agent.
   */
  receive(event: Pick<GossipUserEvent, "name" | "payload" | "ltime">): void {
    const body = decodeUserEvent(event);
    if (body === undefined) return;
    const { nodeName, services, logger, remoteExec } = this.#options;
    const agent = { node: nodeName, services: body.serviceFilter === "" ? [] : services() };
    if (!matchesUserEventFilters(body, agent)) return;
    if (body.name === REMOTE_EXEC_EVENT) {
      if (remoteExec === undefined)
        logger.info("Ignoring remote exec event, disabled", { id: body.id });
      else remoteExec(body);
      return; // exec events are not visible to watchers
    }
    logger.debug("New event", { name: body.name, id: body.id });
    this.#recent.push({ ...body, ltime: event.ltime });
    if (this.#recent.length > USER_EVENT_BUFFER_SIZE) this.#recent.shift();
    const woken = [...this.#waiting];
    this.#waiting.clear();
    for (const wake of woken) wake();
  }

  /** Returns the buffered events, oldest first. */
  recent(): readonly AgentEvent[] {
    return [...this.#recent];
  }

  /** Calls `run` once, after the next event for this agent has been buffered. */
  onNext(run: () => void): Disposable {
    // Wrap the callback so that it can be added to the set more than once.
    const wake = (): void => run();
    this.#waiting.add(wake);
    return { [Symbol.dispose]: () => void this.#waiting.delete(wake) };
  }
}

function validateFilters(event: Omit<FireEventRequest, "datacenter" | "token">): void {
  const { nodeFilter: node, serviceFilter: service, tagFilter: tag } = event;
  if (tag !== "" && service === "")
    throw new KvorumError("internal", "Cannot provide tag filter without service filter");
  for (const [what, filter] of Object.entries({ node, service, tag })) {
    const error = filter === "" ? undefined : Re2Pattern.validate(filter);
    if (error !== undefined) throw new KvorumError("internal", `Invalid ${what} filter: ${error}`);
  }
}

/**
 * Broadcasts an `Event.Fire` event in a LAN pool. Throws an error with code `internal` with
 * Consul's message if the pool rejects it.
 */
export function broadcastUserEvent(
  pool: Pick<GossipService, "fireEvent">,
  name: string,
  payload: Uint8Array,
): void {
  try {
    pool.fireEvent(name, payload);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    const reason =
      error.code === "bad-request"
        ? formatSizeError(Buffer.byteLength(name) + payload.length)
        : error.message;
    throw new KvorumError(
      "internal",
      `1 error occurred:\n\t* error broadcasting event to segment "": ${reason}\n\n`,
      { cause: error },
    );
  }
}

function formatSizeError(bytes: number): string {
  return bytes > DEFAULT_MAX_EVENT_BYTES
    ? `user event exceeds configured limit of ${DEFAULT_MAX_EVENT_BYTES} bytes before encoding`
    : `encoded user event exceeds configured limit of ${DEFAULT_MAX_EVENT_BYTES} bytes after encoding`;
}
