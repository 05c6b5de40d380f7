import type { Clock, Logger } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { KVORUM_VERSION, PREVIOUS_RELEASE, type ServerStats } from "../../model/index.ts";
import type { RpcConnection } from "./connection.ts";
import type { DeadlineScheduler } from "./deadlines.ts";
import type { HelloMessage } from "./hello.ts";
import { MAX_ADDRESS_BOOK_ENTRIES, MAX_DIAL_BACKOFF_MS } from "./limits.ts";

/** A refused server counts as running for this long. It is dialed again well before that. */
const REFUSAL_MEMORY_MS = 5 * MAX_DIAL_BACKOFF_MS;
/** A server that has reported an old release is asked again after this time. */
const RELEASE_RECHECK_MS = 3 * MAX_DIAL_BACKOFF_MS;
const RELEASE_QUERY_TIMEOUT_MS = 5_000;

interface Refusal {
  readonly advice: string;
  readonly at: number;
  readonly logVersion: number;
}

type ServerLink = Pick<RpcConnection, "logVersion" | "closed" | "call" | "fail">;

/** Returns the reason to refuse an outdated peer that is not a server of this cluster. */
export function describeOutdatedAgent({ name }: HelloMessage): string {
  return `Agent ${JSON.stringify(name)} is older than ${PREVIOUS_RELEASE.name}, and cannot work with ${KVORUM_VERSION}. Upgrade it`;
}

/**
 * Refuses servers that are older than the previous release, and tracks which of them still run.
 * Several releases have the previous log version, so such a server is also asked for its release.
 */
export class OutdatedServers {
  readonly #clock: Pick<Clock, "now">;
  readonly #deadlines: DeadlineScheduler;
  readonly #logger: Logger;
  readonly #refusals = new Map<string, Refusal>();
  readonly #queries = new Set<Promise<void>>();

  constructor(clock: Pick<Clock, "now">, deadlines: DeadlineScheduler, logger: Logger) {
    this.#clock = clock;
    this.#deadlines = deadlines;
    this.#logger = logger;
  }

  /** Returns the reason to refuse a server's connection, or `undefined` if it may be fine. */
  check(
    hello: HelloMessage,
    { logVersion, isOutdated }: Pick<RpcConnection, "logVersion" | "isOutdated">,
  ): string | undefined {
    if (isOutdated) return this.#refuse(hello, logVersion);
    if (logVersion > PREVIOUS_RELEASE.logVersion) this.#refusals.delete(hello.id);
    const refusal = this.#refusals.get(hello.id);
    const isRecent = refusal !== undefined && this.#clock.now() - refusal.at < RELEASE_RECHECK_MS;
    return isRecent ? refusal.advice : undefined;
  }

  /** Closes a new connection if its server reports an older release than the previous one. */
  verifyRelease(link: ServerLink, hello: HelloMessage): void {
    if (link.closed || link.logVersion !== PREVIOUS_RELEASE.logVersion) return;
    const query = this.#queryRelease(link, hello).finally(() => this.#queries.delete(query));
    this.#queries.add(query);
  }

  /** Waits for the servers that have been asked for their release. */
  async waitForReleases(): Promise<void> {
    await Promise.all(this.#queries);
  }

  /** Returns the upgrade instructions, if one of these servers runs an unsupported release. */
  findAdvice(servers: readonly { readonly id: string }[], minLogVersion = 0): string | undefined {
    const since = this.#clock.now() - REFUSAL_MEMORY_MS;
    const refusals = servers.flatMap(({ id }) => this.#refusals.get(id) ?? []);
    return refusals.find(({ at, logVersion }) => at > since && logVersion >= minLogVersion)?.advice;
  }

  async #queryRelease(link: ServerLink, hello: HelloMessage): Promise<void> {
    const options = { timeoutMs: RELEASE_QUERY_TIMEOUT_MS, onCancel: undefined };
    const stats = (await link.call("Status.Server", {}, options).catch(crashOnBug)) as
      | ServerStats
      | undefined;
    // A server that is starting answers no call. It reads the same log, so it may stay meanwhile.
    if (stats === undefined)
      this.#deadlines.add(MAX_DIAL_BACKOFF_MS, () => this.verifyRelease(link, hello));
    else if (stats.release === PREVIOUS_RELEASE.name) this.#refusals.delete(hello.id);
    else link.fail(new KvorumError("unavailable", this.#refuse(hello, link.logVersion)));
  }

  #refuse({ id, name }: HelloMessage, logVersion: number): string {
    const advice =
      `Server ${JSON.stringify(name)} is older than ${PREVIOUS_RELEASE.name}, and cannot run beside ${KVORUM_VERSION}. ` +
      `Upgrade every server to ${PREVIOUS_RELEASE.name} first, or stop all servers and start them with ${KVORUM_VERSION}`;
    const wasRefused = this.#refusals.delete(id);
    this.#logger[wasRefused ? "debug" : "error"](advice, undefined, { isEvidence: true });
    if (this.#refusals.size >= MAX_ADDRESS_BOOK_ENTRIES) this.#refusals.clear();
    this.#refusals.set(id, { advice, at: this.#clock.now(), logVersion });
    return advice;
  }
}
