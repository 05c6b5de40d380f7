import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { Client } from "../client.ts";
import { createSession, destroySession, renewSession, type SessionRequest } from "../sessions.ts";
import { sleepUnlessAborted } from "../sleep.ts";

/** TTL of lock sessions. Matches Consul. */
const TTL = "15s";
const RENEW_EVERY_MS = 7_500;
/** Retry interval after a failed renewal. It is short because only half of the TTL remains. */
const RETRY_EVERY_MS = 1_000;

/** A session that is renewed until it is closed; closing destroys it. */
export class RenewingSession implements AsyncDisposable {
  readonly id: string;
  /** Aborted if the session is invalidated before it is closed. */
  readonly lost: AbortSignal;
  readonly #client: Client;
  readonly #stop = new AbortController();
  readonly #renewing: Promise<void>;

  private constructor(client: Client, id: string) {
    this.#client = client;
    this.id = id;
    const lost = new AbortController();
    this.lost = lost.signal;
    this.#renewing = this.#renew(lost);
  }

  static async create(
    client: Client,
    request: Omit<SessionRequest, "ttl">,
  ): Promise<RenewingSession> {
    return new RenewingSession(client, await createSession(client, { ...request, ttl: TTL }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#renewing;
    // Ignore failures. If the agent is unreachable, the session expires when its TTL elapses.
    await destroySession(this.#client, this.id).catch(getErrorMessage);
  }

  async #renew(lost: AbortController): Promise<void> {
    let waitMs = RENEW_EVERY_MS;
    for (;;) {
      await sleepUnlessAborted(waitMs, this.#stop.signal);
      if (this.#stop.signal.aborted) return;
      try {
        if (!(await renewSession(this.#client, this.id))) {
          lost.abort();
          return;
        }
        waitMs = RENEW_EVERY_MS;
      } catch {
        // Ignore failures. If the session was lost, the watch on the lock key detects the loss.
        waitMs = RETRY_EVERY_MS;
      }
    }
  }
}
