import { deepEqual } from "../../lib/util/deep-equal.ts";
import {
  type CatalogNode,
  isMaintenanceCheck,
  isMaintenanceMode,
  type LocalCheck,
  type LocalService,
} from "../../model/index.ts";
import type { LocalState } from "./local-state.ts";

/** The node fields that an agent sends with every registration. */
export type LocalNodeInfo = Omit<CatalogNode, "createIndex" | "modifyIndex">;

/** Catalog entries that the leader manages and agents must not touch. */
const SERVER_SERVICE_ID = "consul";
const SERF_CHECK_ID = "serfHealth";

/**
 * Compares the local state with the catalog's entries for this node, and marks every missing,
 * different or extra entry as out of sync.
 */
export function markCatalogDifferences(
  local: LocalState,
  remote: { readonly services: readonly LocalService[]; readonly checks: readonly LocalCheck[] },
): void {
  const services = new Map(remote.services.map((service) => [service.id, service]));
  const checks = new Map(remote.checks.map((check) => [check.checkId, check]));
  for (const own of local.services()) if (!services.has(own.id)) local.markServiceOutOfSync(own.id);
  for (const own of local.checks())
    if (!checks.has(own.checkId)) local.markCheckOutOfSync(own.checkId);
  for (const theirs of services.values()) compareService(local, theirs);
  for (const theirs of checks.values()) compareCheck(local, theirs);
}

/** Reports whether the catalog's node entry matches the agent's. */
export function isSameCatalogNode(theirs: CatalogNode, own: LocalNodeInfo): boolean {
  const text = (map: Readonly<Record<string, string>> | undefined): string =>
    JSON.stringify(Object.entries(map ?? {}).sort());
  return (
    theirs.id === own.id &&
    theirs.address === own.address &&
    text(theirs.meta) === text(own.meta) &&
    text(theirs.taggedAddresses) === text(own.taggedAddresses)
  );
}

/** Reports whether a node's checks in the catalog show that the leader considers it failed. */
export function isMarkedFailed(checks: readonly Pick<LocalCheck, "checkId" | "status">[]): boolean {
  return checks.some(({ checkId, status }) => checkId === SERF_CHECK_ID && status === "critical");
}

function compareService(local: LocalState, theirs: LocalService): void {
  const own = local.service(theirs.id);
  if (own === undefined) {
    if (theirs.id !== SERVER_SERVICE_ID) local.markServiceOutOfSync(theirs.id);
    return;
  }
  if (own.enableTagOverride) local.adoptTags(theirs.id, theirs.tags);
  const now = local.service(theirs.id);
  if (now !== undefined && !sameService(now, theirs)) local.markServiceOutOfSync(theirs.id);
}

function compareCheck(local: LocalState, theirs: LocalCheck): void {
  const own = local.check(theirs.checkId);
  if (own === undefined) {
    // Only a request ends a maintenance.
    if (theirs.checkId !== SERF_CHECK_ID && !isMaintenanceMode(theirs))
      local.markCheckOutOfSync(theirs.checkId);
    return;
  }
  // With tag override enabled, the tags in the catalog may have been set externally, so a
  // difference in tags is ignored.
  const tagsOverridable = local.service(own.serviceId)?.enableTagOverride === true;
  const sameTags = tagsOverridable || deepEqual(own.serviceTags, theirs.serviceTags);
  const sameOutput = own.output === theirs.output || local.isDeferred(theirs.checkId);
  if (!sameTags || !sameOutput || !sameCheckFields(own, theirs))
    local.markCheckOutOfSync(theirs.checkId);
}

/** Compares field by field for speed, since there can be thousands of checks. */
function sameCheckFields(own: LocalCheck, theirs: LocalCheck): boolean {
  return (
    own.name === theirs.name &&
    own.status === theirs.status &&
    own.notes === theirs.notes &&
    own.serviceId === theirs.serviceId &&
    own.serviceName === theirs.serviceName
  );
}

/**
 * The service fields to compare, each with the default that the catalog treats as equal to an unset
 * value. Comparing field by field is faster with thousands of services.
 */
const FIELD_DEFAULTS: {
  readonly [K in Exclude<keyof LocalService, "node">]-?:
    | LocalService[K]
    | Record<string, never>
    | undefined;
} = {
  id: undefined,
  kind: undefined,
  service: undefined,
  tags: [],
  address: undefined,
  taggedAddresses: {},
  meta: {},
  port: undefined,
  ports: undefined,
  socketPath: undefined,
  weights: undefined,
  enableTagOverride: undefined,
  proxy: { MeshGateway: {}, Expose: {} },
  connect: {},
};
const COMPARED_FIELDS = Object.keys(FIELD_DEFAULTS) as (keyof typeof FIELD_DEFAULTS)[];

function sameService(own: LocalService, theirs: LocalService): boolean {
  return COMPARED_FIELDS.every((member) =>
    deepEqual(own[member] ?? FIELD_DEFAULTS[member], theirs[member] ?? FIELD_DEFAULTS[member]),
  );
}

/**
 * Gives each check that has no result yet the status that it has in the catalog, so that a restart
 * of the agent neither removes instances from discovery nor adds any.
 */
export function adoptCatalogStatuses(
  local: LocalState,
  checks: readonly LocalCheck[],
  isTakeover = false,
): void {
  // The instances of a failed node are out of discovery, and their statuses may be outdated.
  const isOutdated = isMarkedFailed(checks) && !isTakeover;
  const adopted = checks.filter(({ checkId, status }) => {
    const own = local.check(checkId);
    if (own === undefined || isMaintenanceCheck(checkId)) return false;
    // A TTL check is restored from its last update, unless Consul received that update.
    if (own.type === "ttl") return isTakeover && own.status === "critical" && own.output === "";
    return !isOutdated || status === "critical";
  });
  local.finishStartup(adopted);
}
