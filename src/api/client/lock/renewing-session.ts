import { Timer } from "../../../lib/platform/dial/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { Client } from "../client.ts";
import { createSession, destroySession, renewSession, type SessionRequest } from "../sessions.ts";
import { sleepUnlessAborted } from "../sleep.ts";

/** TTL of lock sessions. Matches Consul. */
const TTL_MS = 15_000;
const RENEW_EVERY_MS = TTL_MS / 2;
/** Retry interval after a failed renewal. It is short because only half of the TTL remains. */
const RETRY_EVERY_MS = 1_000;
/** A session that is not destroyed in this time expires by itself. */
const REQUEST_TIMEOUT_MS = 10_000;

export interface RenewalOptions {
  /** Cancels the creation of the session. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Treats the session as lost when no renewal was confirmed for a TTL. Servers wait for two, so
   * this happens before another session can get its locks, even if the agent does not respond.
   */
  readonly expiresLocally?: boolean;
}

/** A session that is renewed until it is closed; closing destroys it. */
export class RenewingSession implements AsyncDisposable {
  readonly id: string;
  readonly #client: Client;
  readonly #lost = new AbortController();
  readonly #stop = new AbortController();
  readonly #renewing: Promise<void>;
  #expiry: Timer | undefined;

  private constructor(client: Client, id: string, expiresLocally: boolean) {
    this.#client = client;
    this.id = id;
    if (expiresLocally) this.#extend();
    this.#renewing = this.#renew();
  }

  static async create(
    client: Client,
    request: Omit<SessionRequest, "ttl">,
    { signal, expiresLocally = false }: RenewalOptions = {},
  ): Promise<RenewingSession> {
    const ttl = `${TTL_MS / 1_000}s`;
    const id = await createSession(client, { ...request, ttl }, signal && { signal });
    return new RenewingSession(client, id, expiresLocally);
  }

  /** Aborted if the session is invalidated before it is closed. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** Asks the servers whether the session has ended. Returns false if they do not respond. */
  async hasEnded(signal: AbortSignal | undefined): Promise<boolean> {
    if (this.lost.aborted) return true;
    const options = { signal, timeoutMs: REQUEST_TIMEOUT_MS };
    return !(await renewSession(this.#client, this.id, options).catch(() => true));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#renewing;
    this.#expiry?.[Symbol.dispose]();
    // Ignore failures. If the agent is unreachable, the session expires when its TTL elapses.
    const options = { timeoutMs: REQUEST_TIMEOUT_MS };
    await destroySession(this.#client, this.id, options).catch(getErrorMessage);
  }

  #extend(): void {
    this.#expiry?.[Symbol.dispose]();
    this.#expiry = new Timer(TTL_MS, () => this.#lost.abort());
  }

  async #renew(): Promise<void> {
    const { signal } = this.#stop;
    let waitMs = RENEW_EVERY_MS;
    for (;;) {
      await sleepUnlessAborted(waitMs, signal);
      if (signal.aborted || this.lost.aborted) return;
      try {
        if (!(await renewSession(this.#client, this.id, { signal }))) return this.#lost.abort();
        if (this.#expiry !== undefined) this.#extend();
        waitMs = RENEW_EVERY_MS;
      } catch {
        // Ignore failures. If the session was lost, the watch on the lock key detects the loss.
        waitMs = RETRY_EVERY_MS;
      }
    }
  }
}
