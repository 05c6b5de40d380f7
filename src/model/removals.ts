import { writeJson } from "../lib/util/json.ts";
import { oneOf } from "../lib/util/schema.ts";
import type { ServiceInstance } from "./catalog.ts";

/**
 * Cutoff times, in Unix milliseconds, that stop an agent from recreating deregistered catalog
 * entries. The agent sends one cutoff with each entry that it writes. The server skips the entry if
 * it was deregistered after that cutoff.
 *
 * The cutoff is 0 for an entry that the agent has already synced, so any deregistration blocks the
 * write. The cutoff is `IGNORE_TOMBSTONES_TIMESTAMP` for a newly registered entry, so the write is
 * never blocked.
 */
export interface DeregistrationCutoffs extends Times {
  /**
   * The times at which the entries were registered with the agent. A tombstone that was restored
   * from a snapshot is ignored if it is older than the entry's registration.
   */
  readonly registered?: Times | undefined;
}

/** Unix times in milliseconds. */
interface Times {
  readonly service: number;
  /** One timestamp per check, in the same order as the checks in the registration. */
  readonly checks: readonly number[];
}

/** A cutoff in the far future, which makes the write ignore all deregistration tombstones. */
export const IGNORE_TOMBSTONES_TIMESTAMP = Number.MAX_SAFE_INTEGER;

/**
 * Converts cutoff timestamps from the agent's clock to the leader's clock. Deregistration times
 * come from the leader's clock, so the conversion keeps clock skew from affecting the comparison.
 * `sentAt` is the agent's time when it sent the request, if it is known. `now` is the
 * leader's current time.
 */
export function convertCutoffsToLeaderClock(
  cutoffs: DeregistrationCutoffs,
  sentAt: number | undefined,
  now: number,
): DeregistrationCutoffs {
  if (sentAt === undefined) return cutoffs;
  const translate = (time: number): number =>
    time === 0 || time === IGNORE_TOMBSTONES_TIMESTAMP
      ? time
      : Math.max(1, Math.round(time - sentAt + now));
  const translateAll = ({ service, checks }: Times): Times => ({
    service: translate(service),
    checks: checks.map(translate),
  });
  return {
    ...translateAll(cutoffs),
    registered: cutoffs.registered && translateAll(cutoffs.registered),
  };
}

/**
 * IDs of the services and checks that were not written because they had been permanently removed.
 */
export interface RemovedCatalogIds {
  readonly services: readonly string[];
  readonly checks: readonly string[];
  /** Set if the written instance, or else the node, has a maintenance that the write lacked. */
  readonly hasMaintenance?: boolean | undefined;
}

/**
 * A tombstone for a service or check that was permanently removed from the catalog, possibly
 * without its agent's knowledge. Only one of `serviceId` and `checkId` is set.
 */
export interface DeregistrationTombstone {
  readonly node: string;
  readonly serviceId: string;
  readonly checkId: string;
  /** Unix time in milliseconds, by the clock of the leader that accepted the removal. */
  readonly at: number;
  readonly index: number;
  /**
   * True if this tombstone was restored from a snapshot. The entry may have been registered again
   * after the snapshot was taken.
   */
  readonly restored?: boolean | undefined;
}

/**
 * Why an instance was removed automatically: it was critical for longer than
 * `deregister_critical_service_after`, or its node left the cluster.
 */
export type RemovalCause = "expired" | "node-left";
export const removalCauseSchema = oneOf<RemovalCause>("expired", "node-left");

/** A service whose last instance was removed automatically. */
export interface LostService {
  readonly service: string;
  /** The node of the last instance. */
  readonly node: string;
  readonly cause: RemovalCause;
  /** Unix time in milliseconds, by the leader's clock. */
  readonly at: number;
}

/** Reports whether an instance is a server or a task, which have their own problems and events. */
export function isManagedInstance({ id, meta }: Pick<ServiceInstance, "id" | "meta">): boolean {
  return id === "consul" || (meta?.["service-id"] !== undefined && meta["slot"] !== undefined);
}

/**
 * The gossip event that tells an agent that one of its services or checks was removed from the
 * catalog, or that its maintenance has changed there. Other agents ignore it.
 */
export const REMOVED_EVENT = "kvorum:removed";

export function encodeRemovalEvent({
  node,
  serviceId,
  checkId,
}: Pick<DeregistrationTombstone, "node" | "serviceId" | "checkId">): Uint8Array {
  const fields = { Node: node, ServiceID: serviceId, CheckID: serviceId === "" ? checkId : "" };
  return Buffer.from(writeJson(fields));
}
