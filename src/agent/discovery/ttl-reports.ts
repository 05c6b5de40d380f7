import type { Clock, MonotonicMs } from "../../lib/platform/index.ts";
import { eachAtOnce } from "../../lib/util/at-once.ts";
import { FILES_AT_ONCE, STATE_FILE_TTL_PART } from "./limits.ts";
import type { RegistrationFiles } from "./registration-files.ts";

/** What was reported of a TTL check. */
interface Report {
  readonly status: string;
  readonly output: string;
}

/** A report from before the last start that still holds. */
export interface HeldReport extends Report {
  readonly checkId: string;
  readonly remainingMs: number;
}

interface LastReport extends Report {
  readonly ttlMs: number;
  readonly at: MonotonicMs;
  readonly writtenAt: MonotonicMs;
}

/**
 * Keeps the last report of each TTL check in a file, so that it holds for its whole TTL over a restart of the agent. While the status stays
 * the same the file is written now and then; what it lacks is written when the agent stops.
 */
export class TtlReports implements AsyncDisposable {
  readonly #clock: Clock;
  readonly #registrationFiles: RegistrationFiles;
  readonly #last = new Map<string, LastReport>();

  constructor({ clock, registrationFiles }: { readonly clock: Clock; readonly registrationFiles: RegistrationFiles }) {
    this.#clock = clock;
    this.#registrationFiles = registrationFiles;
  }

  async take(checkId: string, { status, output, ttlMs }: Report & { readonly ttlMs: number }): Promise<void> {
    const at = this.#clock.now();
    const last = this.#last.get(checkId);
    const unwrittenMs = ttlMs / STATE_FILE_TTL_PART;
    const written = last?.status !== status || at - last.writtenAt >= unwrittenMs;
    this.#last.set(checkId, { status, output, ttlMs, at, writtenAt: written ? at : last.writtenAt });
    // If the agent dies, later reports may have come that no file has: the program gets the benefit of the doubt.
    if (written) await this.#registrationFiles.saveReport({ checkId, status, output, expires: this.#clock.wall() + ttlMs + unwrittenMs });
  }

  forget(checkId: string): void {
    this.#last.delete(checkId);
  }

  /** Reads what was reported before the last stop and still holds. */
  async load(): Promise<readonly HeldReport[]> {
    const now = this.#clock.wall();
    const kept = await this.#registrationFiles.reports();
    return kept.filter(({ expires }) => expires > now).map(({ checkId, status, output, expires }) => ({ checkId, status, output, remainingMs: expires - now }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const [now, wall] = [this.#clock.now(), this.#clock.wall()];
    await eachAtOnce([...this.#last], FILES_AT_ONCE, ([checkId, { status, output, ttlMs, at }]) =>
      this.#registrationFiles.saveReport({ checkId, status, output, expires: wall + ttlMs - (now - at) }),
    );
  }
}
