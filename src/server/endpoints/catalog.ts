import { KvorumError } from "../../lib/util/errors.ts";
import {
  convertCutoffsToLeaderClock,
  type MethodRequest,
  type MethodResponse,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { findNodeIdConflict } from "../node-id-conflict.ts";
import { normalizeRegistration } from "./registration.ts";

/** Registers or updates a node, service and checks in the catalog. */
export async function registerInCatalog(
  context: ServerContext,
  { registration, heeds, sentAt }: MethodRequest<"Catalog.Register">,
): Promise<MethodResponse<"Catalog.Register">> {
  const normalized = normalizeRegistration(registration);
  const conflict = findNodeIdConflict(context, normalized.node);
  if (conflict !== undefined) throw new KvorumError("internal", conflict);
  const { clock } = context.platform;
  const startedAt = clock.now();
  const written =
    heeds === undefined
      ? unwrapWriteOutcome(await propose(context, "catalog.register", normalized))
      : unwrapWriteOutcome(
          await propose(context, "catalog.sync", {
            registration: normalized,
            heeds: convertCutoffsToLeaderClock(heeds, sentAt, clock.wall()),
          }),
        );
  context.metrics.catalogRegister.observe(clock.now() - startedAt);
  return written;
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
