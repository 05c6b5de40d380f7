import type { Clock, Logger } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import type { LocalState } from "./local-state.ts";
import type { RunningChecks } from "./running-checks.ts";

/**
 * Interval between scans for critical services to deregister. Matches Consul's
 * `check_reap_interval`.
 */
const REAP_INTERVAL_MS = 30_000;

export interface CriticalServiceReaperOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly local: LocalState;
  readonly runs: RunningChecks;
  /** A live owner would only register its service again. */
  readonly hasLiveOwner: (serviceId: string) => boolean;
  readonly deregister: (serviceId: string) => Promise<void>;
  /** Interval between scans, or 0 for the default. */
  readonly intervalMs: number;
}

/**
 * Deregisters services whose check has been critical for longer than
 * `deregister_critical_service_after`.
 */
export function startCriticalServiceReaper(options: CriticalServiceReaperOptions): Disposable {
  const { clock, intervalMs } = options;
  const schedule = (): Disposable =>
    clock.after(intervalMs > 0 ? intervalMs : REAP_INTERVAL_MS, () => {
      reap(options);
      timer = schedule();
    });
  let timer = schedule();
  return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
}

function reap({
  runs,
  local,
  clock,
  logger,
  deregister,
  hasLiveOwner,
}: CriticalServiceReaperOptions): void {
  for (const { id, afterMs } of runs.reapable()) {
    const entry = local.checkEntry(id);
    if (
      entry?.criticalSince === undefined ||
      entry.value.serviceId === "" ||
      clock.now() - entry.criticalSince <= afterMs ||
      hasLiveOwner(entry.value.serviceId)
    )
      continue;
    const service = entry.value.serviceId;
    logger.info("Check has been critical for too long, deregistering its service", {
      check: id,
      service,
      afterMs,
    });
    local.markExpired(service);
    deregister(service).catch((error: unknown) => {
      crashOnBug(error);
      logger.error("Failed to deregister service", { service, error });
    });
  }
}
