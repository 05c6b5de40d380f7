import { parseSingleJsonValue } from "../../../lib/util/encoding/json-parse.ts";
import { ignoreOperationalError } from "../../../lib/util/errors.ts";
import { isJsonObject, writeJson } from "../../../lib/util/json.ts";
import { isNotFound, StatusError } from "../errors.ts";
import { LockApi, type LockEnvironment } from "./lock-api.ts";

/** TTL of lock sessions. Matches Consul. */
const TTL_MS = 15_000;
const RENEW_EVERY_MS = TTL_MS / 2;

export interface SessionRequest {
  readonly name: string;
  readonly behavior: "release" | "delete";
  /** The node that owns the session. Defaults to the agent's node. */
  readonly node?: string;
  /** Health checks that the session depends on. If omitted, the servers use their defaults. */
  readonly checks?: readonly string[];
  /** A Go duration. */
  readonly lockDelay?: string;
  /** Makes the session a lease, which must be renewed within its lock delay. */
  readonly isLease?: boolean;
  readonly renewEveryMs?: number;
}

/** A session that is renewed until it is closed; closing destroys it. */
export class RenewingSession implements AsyncDisposable {
  readonly id: string;
  readonly #environment: LockEnvironment;
  readonly #stop = new AbortController();

  private constructor(environment: LockEnvironment, id: string, renewEveryMs: number) {
    this.#environment = environment;
    this.id = id;
    void this.#keepRenewing(renewEveryMs);
  }

  static async create(
    environment: LockEnvironment,
    request: SessionRequest,
    signal?: AbortSignal,
  ): Promise<RenewingSession> {
    const body = writeJson({
      Name: request.name,
      TTL: `${TTL_MS / 1_000}s`,
      Behavior: request.behavior,
      Node: request.node,
      Checks: request.checks,
      LockDelay: request.lockDelay,
    });
    const api = new LockApi(environment, signal);
    const options = { body, query: { lease: request.isLease } };
    const response = parseSingleJsonValue(await api.send("PUT", "/v1/session/create", options));
    const id = isJsonObject(response) ? response["ID"] : undefined;
    if (typeof id !== "string") throw new StatusError(200, "no session ID in the response");
    return new RenewingSession(environment, id, request.renewEveryMs ?? RENEW_EVERY_MS);
  }

  /** Restarts the TTL. The result is `unknown` if the request failed. */
  async renew(api: LockApi): Promise<"renewed" | "ended" | "unknown"> {
    try {
      await this.renewOrThrow(api);
      return "renewed";
    } catch (error) {
      ignoreOperationalError(error);
      return isNotFound(error) ? "ended" : "unknown";
    }
  }

  /** Restarts the TTL. Rejects with a client error, which has status 404 if the session has ended. */
  async renewOrThrow(api: LockApi): Promise<void> {
    await api.send("PUT", `/v1/session/renew/${this.id}`);
  }

  stopRenewing(): void {
    this.#stop.abort();
  }

  /** Stops the renewals and destroys the session. If that fails, it expires with its TTL. */
  async destroy(api: LockApi): Promise<void> {
    this.stopRenewing();
    await api.send("PUT", `/v1/session/destroy/${this.id}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.destroy(new LockApi(this.#environment)).catch(ignoreOperationalError);
  }

  async #keepRenewing(intervalMs: number): Promise<void> {
    const api = new LockApi(this.#environment, this.#stop.signal);
    await api.pause(intervalMs);
    while (!api.signal.aborted) {
      const result = await this.renew(api);
      if (result === "ended") return;
      await (result === "renewed" ? api.pause(intervalMs) : api.pause());
    }
  }
}
