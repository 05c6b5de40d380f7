import { KvorumError } from "../../lib/util/errors.ts";
import {
  type DeregistrationCutoffs,
  IGNORE_TOMBSTONES_TIMESTAMP,
  type RemovedCatalogIds,
} from "../../model/index.ts";
import type { ServiceEntry } from "./local-state.ts";

type CutoffEntry = Pick<ServiceEntry, "removalCutoff" | "registeredAt">;

/**
 * An empty list of removed services and checks. It is the default when a registration response does
 * not include such a list.
 */
export const EMPTY_REMOVED_CATALOG_IDS: RemovedCatalogIds = { services: [], checks: [] };

/**
 * Returns the cutoff time of the service and of each check in a registration. Catalog
 * deregistrations before an entry's cutoff are ignored. Returns `undefined` if all entries ignore
 * every deregistration.
 */
export function buildDeregistrationCutoffs(
  service: CutoffEntry | undefined,
  checks: readonly CutoffEntry[],
): DeregistrationCutoffs | undefined {
  const registered = {
    service: service?.registeredAt ?? 0,
    checks: checks.map(({ registeredAt }) => registeredAt),
  };
  const cutoffs = {
    service: service?.removalCutoff ?? IGNORE_TOMBSTONES_TIMESTAMP,
    checks: checks.map((check) => check.removalCutoff),
    registered,
  };
  return cutoffs.service === IGNORE_TOMBSTONES_TIMESTAMP &&
    cutoffs.checks.every((cutoff) => cutoff === IGNORE_TOMBSTONES_TIMESTAMP)
    ? undefined
    : cutoffs;
}

/**
 * Reports whether a failed catalog write may still have been applied, as after a timeout or a loss
 * of leadership.
 */
export function isWriteOutcomeUnknown(error: unknown): boolean {
  return (
    error instanceof KvorumError && (error.code === "leadership-lost" || error.code === "timeout")
  );
}
