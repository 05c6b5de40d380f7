import type { Clock, Logger } from "../../lib/platform/index.ts";
import { KVORUM_VERSION, PREVIOUS_RELEASE } from "../../model/index.ts";
import type { HelloMessage } from "./hello.ts";
import { MAX_ADDRESS_BOOK_ENTRIES, MAX_DIAL_BACKOFF_MS } from "./limits.ts";

/** A refused server counts as running for this long. It is dialed again well before that. */
const REFUSAL_MEMORY_MS = 5 * MAX_DIAL_BACKOFF_MS;

/** Refuses servers that are older than the previous release, and tracks which of them still run. */
export class OutdatedServers {
  readonly #clock: Pick<Clock, "now">;
  readonly #logger: Logger;
  readonly #refusals = new Map<string, { readonly advice: string; readonly at: number }>();

  constructor(clock: Pick<Clock, "now">, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Returns the reason to refuse a server's connection, or `undefined` if its version is fine. */
  check({ id, name }: HelloMessage, logVersion: number): string | undefined {
    const wasRefused = this.#refusals.delete(id);
    if (logVersion >= PREVIOUS_RELEASE.logVersion) return undefined;
    const advice =
      `Server ${JSON.stringify(name)} is older than ${PREVIOUS_RELEASE.name}, and cannot run beside ${KVORUM_VERSION}. ` +
      `Upgrade every server to ${PREVIOUS_RELEASE.name} first, or stop all servers and start them with ${KVORUM_VERSION}`;
    this.#logger[wasRefused ? "debug" : "error"](advice, undefined, { isEvidence: true });
    if (this.#refusals.size >= MAX_ADDRESS_BOOK_ENTRIES) this.#refusals.clear();
    this.#refusals.set(id, { advice, at: this.#clock.now() });
    return advice;
  }

  /** Returns what the operator must do, if one of these servers is running an outdated release. */
  findAdvice(servers: readonly { readonly id: string }[]): string | undefined {
    const since = this.#clock.now() - REFUSAL_MEMORY_MS;
    const refusals = servers.flatMap(({ id }) => this.#refusals.get(id) ?? []);
    return refusals.find(({ at }) => at > since)?.advice;
  }
}
