import { crashOnBug } from "../../lib/util/assert.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import {
  buildMaintenanceCheck,
  type CatalogNode,
  encodeRemovalEvent,
  labelUpkeep,
  MAINTENANCE_REQUEST_OUTPUT,
  MAX_MAINTENANCE_REASON_LENGTH,
  type MethodRequest,
  REMOVED_EVENT,
  SERF_CHECK_ID,
  type WriteOrigin,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";

/**
 * Starts or ends the maintenance of a node or an instance in the catalog, and tells its agent. The
 * agent takes a start over at its next full sync, and learns of an end as of any removal. Returns
 * false if there was nothing to change. Throws an error with code `not-found`.
 */
export async function setMaintenance(
  context: ServerContext,
  origin: WriteOrigin,
  { node: nodeName, serviceId, enable, reason }: MethodRequest<"Catalog.Maintain">,
): Promise<boolean> {
  const { state, raft, platform } = context;
  if (reason.length > MAX_MAINTENANCE_REASON_LENGTH)
    throw new BadRequestError(`The reason has over ${MAX_MAINTENANCE_REASON_LENGTH} characters`);
  await raft.readBarrier();
  const node = state.catalog.findNode(nodeName);
  if (node === undefined)
    throw new KvorumError("not-found", `The catalog has no node ${quoteGoString(nodeName)}`);
  const instance = serviceId === "" ? undefined : state.catalog.findInstance(node.node, serviceId);
  if (serviceId !== "" && instance === undefined)
    throw new KvorumError(
      "not-found",
      `The node ${quoteGoString(node.node)} has no instance with the ID ${quoteGoString(serviceId)}`,
    );
  const check = buildMaintenanceCheck(node.node, reason, instance);
  if (enable === (state.health.findCheck(node.node, check.checkId) !== undefined)) return false;
  const hasAgent = state.health.findCheck(node.node, SERF_CHECK_ID) !== undefined;
  const labeled = origin.withNote({ response: true });
  if (enable) {
    rejectOutdatedAgent(context, node);
    const checks = [{ ...check, output: hasAgent ? MAINTENANCE_REQUEST_OUTPUT : "" }];
    const { createIndex: _created, modifyIndex: _modified, ...stored } = node;
    const registration = { node: stored, skipNodeUpdate: true, service: undefined, checks };
    const label = labelUpkeep("edits", node.node, "maintenance");
    unwrapWriteOutcome(await propose(context, "catalog.register", registration, labeled, label));
  } else {
    const target = { node: node.node, serviceId: "", checkId: check.checkId };
    const removal = { ...target, at: platform.clock.wall() };
    unwrapWriteOutcome(await propose(context, "catalog.remove", removal, labeled));
  }
  if (hasAgent) announce(context, node.node, check.checkId);
  return true;
}

/** An agent of 0.8.0 would delete a maintenance check that it has not made, within minutes. */
function rejectOutdatedAgent({ members }: ServerContext, { node }: CatalogNode): void {
  if (!members.members().some(({ name, isOutdated }) => isOutdated && name === node)) return;
  throw new KvorumError(
    "conflict",
    `The agent of ${quoteGoString(node)} is too old to keep this maintenance. Upgrade it, or run kvorum maint -enable on its machine`,
  );
}

function announce({ pools, logger }: ServerContext, node: string, checkId: string): void {
  try {
    pools.fireEvent(REMOVED_EVENT, encodeRemovalEvent({ node, serviceId: "", checkId }));
  } catch (error) {
    crashOnBug(error);
    // The agent finds the change at its next full sync.
    logger.debug("Failed to announce a change of maintenance", { node, error });
  }
}
