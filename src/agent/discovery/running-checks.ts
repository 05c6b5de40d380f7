import { deepEqual } from "../../lib/util/deep-equal.ts";
import type { CheckDefinition } from "../../model/index.ts";
import { startCheck } from "./checks/index.ts";
import { getCheckKind } from "./checks/kind.ts";
import { TtlCheck } from "./checks/ttl.ts";
import type { CheckDependencies, CheckJob, CheckResult, CheckRunner } from "./checks/types.ts";

/** Default limit on a check's output. Matches Consul's `check_output_max_size`. */
const CHECK_OUTPUT_MAX_BYTES = 4096;
/**
 * Lower bound on `deregister_critical_service_after`. Matches Consul's
 * `check_deregister_interval_min`.
 */
const DEREGISTER_CRITICAL_AFTER_MIN_MS = 60_000;
const MAX_LOGGED_OUTPUT_LENGTH = 256;

interface Run {
  readonly definition: CheckDefinition;
  readonly runner: CheckRunner | undefined;
}

/** The running checks, indexed by ID. */
export class RunningChecks implements Disposable {
  readonly #dependencies: CheckDependencies;
  readonly #outputMaxBytes: number;
  readonly #deregisterMinMs: number;
  readonly #runs = new Map<string, Run>();
  #closed = false;

  constructor(
    dependencies: CheckDependencies,
    limits: { readonly outputMaxBytes: number; readonly deregisterMinMs: number },
  ) {
    this.#dependencies = dependencies;
    this.#outputMaxBytes =
      limits.outputMaxBytes > 0 ? limits.outputMaxBytes : CHECK_OUTPUT_MAX_BYTES;
    this.#deregisterMinMs =
      limits.deregisterMinMs > 0 ? limits.deregisterMinMs : DEREGISTER_CRITICAL_AFTER_MIN_MS;
  }

  /** Starts or restarts a check. `remainingMs` is the time left on a TTL check. */
  start(id: string, serviceId: string, definition: CheckDefinition, remainingMs?: number): void {
    const isPassing = this.#dependencies.local.check(id)?.status === "passing";
    const isRenewal = isPassing && deepEqual(this.definition(id), definition);
    this.stop(id);
    // After shutdown, run nothing, but keep the definition for an in-flight request to persist.
    if (this.#closed) return void this.#runs.set(id, { definition, runner: undefined });
    const report: CheckJob["report"] = (result) => this.#record(id, result);
    const runner = this.createRunner({ id, serviceId, definition, isRenewal, report }, remainingMs);
    this.#runs.set(id, { definition, runner });
    this.#dependencies.local.resetCriticalSince(id);
  }

  /** Stores a result, and logs it if it changes the status or is the check's first failure. */
  #record(id: string, { status, output }: CheckResult): void {
    const { local, logger } = this.#dependencies;
    const before = local.checkEntry(id);
    if (before === undefined) return;
    local.updateCheck(id, status, output);
    const isFirstFailure = status === "critical" && before.criticalSince === undefined;
    if (status === before.value.status && !isFirstFailure) return;
    const { serviceId } = before.value;
    logger[status === "passing" ? "info" : "warn"](
      `Check is now ${status}`,
      {
        check: id,
        ...(serviceId !== "" && { service: serviceId }),
        ...(!local.discardOutput && {
          output: output.trim().slice(0, MAX_LOGGED_OUTPUT_LENGTH),
        }),
      },
      { isEvidence: status !== "passing", subject: id },
    );
  }

  /** Starts a check that the caller owns. Returns `undefined` if it is not runnable. */
  createRunner(
    check: Omit<CheckJob, "outputMaxBytes">,
    remainingMs?: number,
  ): CheckRunner | undefined {
    const { definition } = check;
    const kind = getCheckKind(definition);
    if (kind === undefined) return undefined;
    const own = definition.outputMaxBytes;
    const job: CheckJob = {
      ...check,
      outputMaxBytes: own > 0 ? Math.min(own, this.#outputMaxBytes) : this.#outputMaxBytes,
    };
    return kind === "ttl" && remainingMs !== undefined
      ? new TtlCheck(job, this.#dependencies, remainingMs)
      : startCheck(kind, job, withServerName(this.#dependencies, definition));
  }

  stop(id: string): void {
    this.#runs.get(id)?.runner?.[Symbol.dispose]();
    this.#runs.delete(id);
  }

  definition(id: string): CheckDefinition | undefined {
    return this.#runs.get(id)?.definition;
  }

  /** Returns the TTL check with this ID, or `undefined` if there is none. */
  ttl(id: string): TtlCheck | undefined {
    const runner = this.#runs.get(id)?.runner;
    return runner instanceof TtlCheck ? runner : undefined;
  }

  /**
   * Returns the checks that set `deregister_critical_service_after`. If such a check stays critical
   * for `afterMs`, its service is deregistered.
   */
  reapable(): readonly { readonly id: string; readonly afterMs: number }[] {
    return [...this.#runs].flatMap(([id, { definition }]) => {
      const afterMs = definition.deregisterCriticalServiceAfterMs;
      return afterMs > 0 ? [{ id, afterMs: Math.max(afterMs, this.#deregisterMinMs) }] : [];
    });
  }

  get counts(): { readonly ttls: number; readonly monitors: number } {
    const ttls = [...this.#runs.values()].filter(({ runner }) => runner instanceof TtlCheck).length;
    return { ttls, monitors: this.#runs.size - ttls };
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    for (const [id, { definition, runner }] of this.#runs) {
      runner?.[Symbol.dispose]();
      this.#runs.set(id, { definition, runner: undefined });
    }
  }
}

/**
 * Applies a check's `tls_server_name`, if set, to the TLS settings in `dependencies`, and returns
 * the result.
 */
function withServerName(
  dependencies: CheckDependencies,
  { tlsServerName }: CheckDefinition,
): CheckDependencies {
  if (tlsServerName === undefined) return dependencies;
  const base = dependencies.identity ?? { authorities: [], own: undefined };
  return { ...dependencies, identity: { ...base, serverName: tlsServerName } };
}
