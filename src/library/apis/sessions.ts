import { type Client, type Indexed, StatusError } from "../../api/client/index.ts";
import {
  encodeName,
  type ReadOptions,
  type RequestOptions,
  read,
  type WriteOptions,
  write,
} from "./request.ts";
import type { RaftIndexes } from "./types.ts";

export interface SessionDefinition {
  readonly Name?: string;
  /** Defaults to the agent's node. */
  readonly Node?: string;
  /** Between `10s` and `24h`. Without a TTL, the session ends only with its checks. */
  readonly TTL?: string;
  /** How long the session's locks cannot be acquired after it ends. Defaults to `15s`. */
  readonly LockDelay?: string;
  /** What happens to the keys that the session has locked. Defaults to `release`. */
  readonly Behavior?: "release" | "delete";
  /** The IDs of the checks whose failure ends the session. Defaults to `serfHealth`. */
  readonly NodeChecks?: readonly string[];
}

export interface Session extends RaftIndexes {
  readonly ID: string;
  readonly Name: string;
  readonly Node: string;
  readonly TTL: string;
  /** In nanoseconds. */
  readonly LockDelay: number;
  readonly Behavior: "release" | "delete";
}

const KEYED = ["idempotencyKey"];

/** Sessions, which own locks. `lock` and `elect` manage a session for you. */
export class SessionApi {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Creates a session and returns its ID. */
  async create(session: SessionDefinition = {}, options: WriteOptions = {}): Promise<string> {
    const request = { path: "/v1/session/create", body: session };
    return (await write<Pick<Session, "ID">>(this.#client, request, options, KEYED)).ID;
  }

  /** Reads a session. The value is `undefined` if the session has ended. */
  async get(id: string, options: ReadOptions = {}): Promise<Indexed<Session | undefined>> {
    const path = `/v1/session/info/${encodeURIComponent(id)}`;
    const { value, index } = await read<readonly Session[] | null>(this.#client, path, options);
    return { value: value?.[0], index };
  }

  /** Lists all sessions. */
  list(options: ReadOptions = {}): Promise<Indexed<readonly Session[]>> {
    return read(this.#client, "/v1/session/list", options);
  }

  /** Restarts a session's TTL. Returns false if the session has ended. */
  async renew(id: string, options: RequestOptions = {}): Promise<boolean> {
    try {
      const path = `/v1/session/renew/${encodeName("session ID", id)}`;
      await write(this.#client, { path, urgent: true }, options);
      return true;
    } catch (error) {
      if (error instanceof StatusError && error.status === 404) return false;
      throw error;
    }
  }

  /** Ends a session and frees its locks. */
  async destroy(id: string, options: WriteOptions = {}): Promise<void> {
    const path = `/v1/session/destroy/${encodeName("session ID", id)}`;
    await write(this.#client, { path }, options, KEYED);
  }
}
