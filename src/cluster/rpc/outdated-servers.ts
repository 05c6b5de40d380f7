import type { Clock, Logger } from "../../lib/platform/index.ts";
import { KVORUM_VERSION, PREVIOUS_RELEASE } from "../../model/index.ts";
import type { HelloMessage } from "./hello.ts";
import { MAX_ADDRESS_BOOK_ENTRIES, MAX_DIAL_BACKOFF_MS } from "./limits.ts";

/** A refused server counts as running for this long. It is dialed again well before that. */
const REFUSAL_MEMORY_MS = 5 * MAX_DIAL_BACKOFF_MS;

interface Refusal {
  readonly advice: string;
  readonly at: number;
}

/** Returns the reason to refuse an outdated peer that is not a server of this cluster. */
export function describeOutdatedAgent({ name }: HelloMessage): string {
  return `Agent ${JSON.stringify(name)} is older than ${PREVIOUS_RELEASE.name}, and cannot work with ${KVORUM_VERSION}. Upgrade it`;
}

/** Refuses servers that are older than the previous release, and tracks which of them still run. */
export class OutdatedServers {
  readonly #clock: Pick<Clock, "now">;
  readonly #logger: Logger;
  readonly #refusals = new Map<string, Refusal>();

  constructor(clock: Pick<Clock, "now">, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Returns the reason to refuse a server's connection, or `undefined` if its version is fine. */
  check(hello: Pick<HelloMessage, "id" | "name">, isOutdated: boolean): string | undefined {
    if (isOutdated) return this.#refuse(hello);
    this.#refusals.delete(hello.id);
    return undefined;
  }

  /** Returns the upgrade instructions, if one of these servers runs an unsupported release. */
  findAdvice(servers: readonly { readonly id: string }[]): string | undefined {
    const since = this.#clock.now() - REFUSAL_MEMORY_MS;
    const refusals = servers.flatMap(({ id }) => this.#refusals.get(id) ?? []);
    return refusals.find(({ at }) => at > since)?.advice;
  }

  #refuse({ id, name }: Pick<HelloMessage, "id" | "name">): string {
    const advice =
      `Server ${JSON.stringify(name)} is older than ${PREVIOUS_RELEASE.name}, and cannot run beside ${KVORUM_VERSION}. ` +
      `Upgrade every server to ${PREVIOUS_RELEASE.name} first, or stop all servers and start them with ${KVORUM_VERSION}`;
    const wasRefused = this.#refusals.delete(id);
    this.#logger[wasRefused ? "debug" : "error"](advice, undefined, { isEvidence: true });
    if (this.#refusals.size >= MAX_ADDRESS_BOOK_ENTRIES) this.#refusals.clear();
    this.#refusals.set(id, { advice, at: this.#clock.now() });
    return advice;
  }
}
