import type { Clock, Logger, MonotonicMs } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { mapConcurrently } from "../../lib/util/async/concurrency-limiter.ts";
import { REGISTRATION_FILE_CONCURRENCY } from "./limits.ts";
import type { RegistrationFileStore } from "./registration-files.ts";

/** A TTL check's state file is rewritten once it is older than the TTL divided by this number. */
const CHECK_STATE_SAVES_PER_TTL = 2;
/**
 * Longest TTL whose renewals are acknowledged before they are saved. If a crash loses one, the next
 * follows soon. That is not true of a daily job's check.
 */
const MAX_SHORT_TTL_MS = 60_000;

/** An update of a TTL check. */
interface Report {
  readonly status: string;
  readonly output: string;
}

/** An unexpired TTL check update, restored from disk after an agent restart. */
export interface RestoredTtlCheckState extends Report {
  readonly checkId: string;
  readonly remainingMs: number;
}

interface LastReport extends Report {
  readonly ttlMs: number;
  readonly at: MonotonicMs;
  readonly writtenAt: MonotonicMs;
}

interface TtlCheckStateStoreOptions {
  readonly clock: Clock;
  readonly registrationFiles: RegistrationFileStore;
  readonly logger: Logger;
}

/**
 * Persists the last update of each TTL check, so that the update stays valid for its full TTL
 * across an agent restart. If a check's status does not change, its file is rewritten only
 * occasionally and at shutdown.
 */
export class TtlCheckStateStore implements AsyncDisposable {
  readonly #clock: Clock;
  readonly #registrationFiles: RegistrationFileStore;
  readonly #logger: Logger;
  readonly #last = new Map<string, LastReport>();

  constructor({ clock, registrationFiles, logger }: TtlCheckStateStoreOptions) {
    this.#clock = clock;
    this.#registrationFiles = registrationFiles;
    this.#logger = logger;
  }

  async record(
    checkId: string,
    { status, output, ttlMs }: Report & { readonly ttlMs: number },
  ): Promise<void> {
    const at = this.#clock.now();
    const last = this.#last.get(checkId);
    const unwrittenMs = ttlMs / CHECK_STATE_SAVES_PER_TTL;
    const shouldWrite = last?.status !== status || at - last.writtenAt >= unwrittenMs;
    this.#last.set(checkId, {
      status,
      output,
      ttlMs,
      at,
      writtenAt: shouldWrite ? at : last.writtenAt,
    });
    if (!shouldWrite) return;
    // Not every update is written to disk. Extend the stored expiry by the write interval, so that
    // a crash does not make the check expire early.
    const saved = this.#registrationFiles.saveReport({
      checkId,
      status,
      output,
      expires: this.#clock.wall() + ttlMs + unwrittenMs,
    });
    if (last?.status !== status || ttlMs > MAX_SHORT_TTL_MS) return saved;
    // Clients such as Vault schedule their next update after the response, so waiting for a busy
    // disk would make them miss the TTL. A crash during this write leaves the previous expiry.
    saved.catch((error: unknown) => {
      crashOnBug(error);
      this.#logger.warn("Failed to save the state of a TTL check", { check: checkId, error });
    });
  }

  forget(checkId: string): void {
    this.#last.delete(checkId);
  }

  /** Loads the persisted updates that have not expired. */
  async load(): Promise<readonly RestoredTtlCheckState[]> {
    const now = this.#clock.wall();
    const stored = await this.#registrationFiles.reports();
    return stored
      .filter(({ expires }) => expires > now)
      .map(({ expires, ...report }) => ({ ...report, remainingMs: expires - now }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const [now, wall] = [this.#clock.now(), this.#clock.wall()];
    await mapConcurrently(
      [...this.#last],
      REGISTRATION_FILE_CONCURRENCY,
      ([checkId, { status, output, ttlMs, at }]) =>
        this.#registrationFiles.saveReport({
          checkId,
          status,
          output,
          expires: wall + ttlMs - (now - at),
        }),
    );
  }
}
