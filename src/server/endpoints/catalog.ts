import { isQuotaError, KvorumError } from "../../lib/util/errors.ts";
import { isUsableCoordinate } from "../../lib/util/net/network-coordinate.ts";
import {
  type CatalogRegistration,
  type Check,
  convertCutoffsToLeaderClock,
  isMaintenanceMode,
  type MethodRequest,
  type MethodResponse,
  NEUTRAL_WRITE,
  SAFE_TO_REPEAT,
  type WriteOrigin,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import type { CoordinateUpdateBatcher } from "../leader/coordinate-batch.ts";
import { findCloneConflict, findNodeIdConflict } from "../node-id-conflict.ts";
import { MAX_SHORT_OUTPUT_LENGTH } from "../quota/limits.ts";
import { findCheck, findMaintenance } from "../state/index.ts";
import { normalizeRegistration } from "./registration.ts";
import { labelRegistration } from "./write-labels.ts";

/** Replaces a check's output. It must not be longer than `MAX_SHORT_OUTPUT_LENGTH`. */
const OMITTED_OUTPUT = "Output omitted: the store quota is exceeded";

/**
 * Registers or updates a node, service and checks in the catalog. If the store has no room for the
 * output of the checks, their status is still updated. If it has no room for an agent's
 * registration, the status of the checks is updated before the error is thrown.
 */
export async function registerInCatalog(
  context: ServerContext,
  origin: WriteOrigin,
  { registration, heeds, sentAt }: MethodRequest<"Catalog.Register">,
): Promise<MethodResponse<"Catalog.Register">> {
  const normalized = normalizeRegistration(registration);
  // Only anti-entropy sends these fields.
  const isAgent = sentAt !== undefined || heeds !== undefined;
  const conflict =
    findNodeIdConflict(context, normalized.node) ??
    (isAgent ? findCloneConflict(context, normalized.node) : undefined);
  if (conflict !== undefined) throw new KvorumError("internal", conflict);
  const { clock } = context.platform;
  const startedAt = clock.now();
  const write = async (
    wanted: CatalogRegistration,
  ): Promise<MethodResponse<"Catalog.Register">> => {
    const labels = labelRegistration(context.state, wanted, isAgent);
    if (heeds === undefined)
      return unwrapWriteOutcome(await propose(context, "catalog.register", wanted, origin, labels));
    const cutoffs = convertCutoffsToLeaderClock(heeds, sentAt, clock.wall());
    const body = { registration: wanted, heeds: cutoffs };
    return unwrapWriteOutcome(await propose(context, "catalog.sync", body, origin, labels));
  };
  let written: MethodResponse<"Catalog.Register">;
  try {
    written = await write(normalized).catch((error: unknown) => {
      if (!isQuotaError(error) || !normalized.checks.some(hasLongOutput)) throw error;
      const checks = normalized.checks.map((check) => ({ ...check, output: shortenOutput(check) }));
      return write({ ...normalized, checks });
    });
  } catch (error) {
    if (isQuotaError(error) && isAgent) await writeCheckStatuses(context, normalized);
    throw error;
  }
  // An agent signals the end of a sync with a registration that has no service or checks.
  if (isAgent && normalized.service === undefined && normalized.checks.length === 0)
    context.members.reportSync(normalized.node.node);
  context.metrics.catalogRegister.observe(clock.now() - startedAt);
  if (!isAgent || !hasUnsentMaintenance(context, normalized)) return written;
  return { services: [], checks: [], ...written, hasMaintenance: true };
}

/** Reports whether the store has given an agent's instance a maintenance that the agent lacks. */
function hasUnsentMaintenance(
  { state }: ServerContext,
  { node, service, checks }: CatalogRegistration,
): boolean {
  const target = { node: node.node, serviceId: service?.id ?? "" };
  const isActive = findMaintenance(state.tables, target)?.isActive === true;
  return isActive && !checks.some(isMaintenanceMode);
}

/** Writes only the status changes and the maintenance checks of a refused registration. */
async function writeCheckStatuses(
  context: ServerContext,
  { node, checks: wanted }: CatalogRegistration,
): Promise<void> {
  const changed: CatalogRegistration["checks"][number][] = [];
  const maintenance: typeof changed = [];
  for (const check of wanted) {
    const old = findCheck(context.state.tables, check.node, check.checkId);
    if (old === undefined && check.type === "maintenance")
      maintenance.push({ ...check, notes: check.notes.slice(0, MAX_SHORT_OUTPUT_LENGTH) });
    else if (old?.serviceId === check.serviceId && old.status !== check.status) {
      const { createIndex: _created, modifyIndex: _modified, ...stored } = old;
      changed.push({ ...stored, status: check.status, output: shortenOutput(check) });
    }
  }
  // A maintenance check needs room, so it must not share a command with the status changes. Its
  // command is rejected if the service is not in the catalog, which leaves nothing to disable.
  for (const checks of [changed, maintenance]) {
    if (checks.length === 0) continue;
    const registration = { node, skipNodeUpdate: true, service: undefined, checks };
    const isBounded =
      checks === changed && checks.every(({ status }) => status.length <= "critical".length);
    const labels = isBounded ? NEUTRAL_WRITE : labelRegistration(context.state, registration, true);
    await propose(context, "catalog.register", registration, SAFE_TO_REPEAT, labels);
  }
}

function hasLongOutput({ output }: Pick<Check, "output">): boolean {
  return output.length > OMITTED_OUTPUT.length;
}

function shortenOutput(check: Pick<Check, "output">): string {
  return hasLongOutput(check) ? OMITTED_OUTPUT : check.output;
}

/** Removes a node, service or check from the catalog. */
export async function deregisterFromCatalog(
  context: ServerContext,
  origin: WriteOrigin,
  request: MethodRequest<"Catalog.Deregister">,
): Promise<void> {
  const { node, serviceId, checkId, byOwner, isExpired, keepsMaintenance, requestAgeMs } = request;
  if (node === "") throw new KvorumError("internal", "Must provide node");
  const { clock } = context.platform;
  const startedAt = clock.now();
  const target = { node, serviceId, checkId };
  const expiry = isExpired === true && serviceId !== "" && ({ cause: "expired" } as const);
  const wholeNode = serviceId === "" && checkId === "";
  const maintenance = {
    ...(keepsMaintenance === true && { keepsMaintenance }),
    ...(requestAgeMs !== undefined && { requestedAt: Math.round(clock.wall() - requestAgeMs) }),
  };
  unwrapWriteOutcome(
    await (byOwner === true || wholeNode
      ? propose(context, "catalog.deregister", { ...target, ...expiry, ...maintenance }, origin)
      : propose(context, "catalog.remove", { ...target, at: clock.wall() }, origin)),
  );
  context.metrics.catalogDeregister.observe(clock.now() - startedAt);
}

/** Forgets that a service has lost its last instance. Returns false if no loss is recorded. */
export async function dismissLostService(
  context: ServerContext,
  origin: WriteOrigin,
  { service }: MethodRequest<"Catalog.Dismiss">,
): Promise<boolean> {
  return unwrapWriteOutcome(await propose(context, "catalog.dismiss", { service }, origin));
}

/**
 * Queues a coordinate update. Throws an error with code `internal` with Consul's messages if the
 * coordinate is invalid.
 */
export function updateCoordinate(
  batch: CoordinateUpdateBatcher,
  { update }: MethodRequest<"Coordinate.Update">,
): void {
  if (!isUsableCoordinate(update.coord))
    throw new KvorumError(
      "internal",
      update.coord.vec.every(Number.isFinite) ? "incompatible coordinate" : "invalid coordinate",
    );
  batch.add(update);
}
