import { isQuotaError, KvorumError } from "../../lib/util/errors.ts";
import {
  type CatalogRegistration,
  convertCutoffsToLeaderClock,
  type MethodRequest,
  type MethodResponse,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { findNodeIdConflict } from "../node-id-conflict.ts";
import { normalizeRegistration } from "./registration.ts";

/** Replaces a check's output. It must not be longer than `FREE_CHECK_OUTPUT_LENGTH`. */
const OMITTED_OUTPUT = "Output omitted: the store quota is exceeded";

/**
 * Registers or updates a node, service and checks in the catalog. If the store has no room for the
 * output of the checks, their status is still updated.
 */
export async function registerInCatalog(
  context: ServerContext,
  { registration, heeds, sentAt }: MethodRequest<"Catalog.Register">,
): Promise<MethodResponse<"Catalog.Register">> {
  const normalized = normalizeRegistration(registration);
  const conflict = findNodeIdConflict(context, normalized.node);
  if (conflict !== undefined) throw new KvorumError("internal", conflict);
  const { clock } = context.platform;
  const startedAt = clock.now();
  const write = async (wanted: CatalogRegistration): Promise<MethodResponse<"Catalog.Register">> =>
    heeds === undefined
      ? unwrapWriteOutcome(await propose(context, "catalog.register", wanted))
      : unwrapWriteOutcome(
          await propose(context, "catalog.sync", {
            registration: wanted,
            heeds: convertCutoffsToLeaderClock(heeds, sentAt, clock.wall()),
          }),
        );
  let written: MethodResponse<"Catalog.Register">;
  try {
    written = await write(normalized);
  } catch (error) {
    if (!isQuotaError(error) || !normalized.checks.some(hasLongOutput)) throw error;
    const checks = normalized.checks.map((check) =>
      hasLongOutput(check) ? { ...check, output: OMITTED_OUTPUT } : check,
    );
    written = await write({ ...normalized, checks });
  }
  context.metrics.catalogRegister.observe(clock.now() - startedAt);
  return written;
}

function hasLongOutput({ output }: { readonly output: string }): boolean {
  return output.length > OMITTED_OUTPUT.length;
}

/** Removes a node, service or check from the catalog. */
export async function deregisterFromCatalog(
  context: ServerContext,
  { node, serviceId, checkId, byOwner }: MethodRequest<"Catalog.Deregister">,
): Promise<void> {
  if (node === "") throw new KvorumError("internal", "Must provide node");
  const { clock } = context.platform;
  const startedAt = clock.now();
  const target = { node, serviceId, checkId };
  const wholeNode = serviceId === "" && checkId === "";
  unwrapWriteOutcome(
    await (byOwner === true || wholeNode
      ? propose(context, "catalog.deregister", target)
      : propose(context, "catalog.remove", { ...target, at: clock.wall() })),
  );
  context.metrics.catalogDeregister.observe(clock.now() - startedAt);
}
