import { crashOnBug } from "../../lib/util/assert.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import {
  buildMaintenanceCheck,
  createUpgradeRequiredError,
  encodeRemovalEvent,
  getMaintenanceCheckId,
  hasFeature,
  labelUpkeep,
  MAINTENANCE_REQUEST_OUTPUT,
  MAX_MAINTENANCE_REASON_LENGTH,
  type MethodRequest,
  REMOVED_EVENT,
  SERF_CHECK_ID,
  type WriteLabel,
  type WriteOrigin,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { type CommandBodies, findMaintenance, listNodeMaintenance } from "../state/index.ts";

type MaintainRequest = MethodRequest<"Catalog.Maintain">;
type Target = Omit<CommandBodies["catalog.maintain"], "isActive" | "reason">;

/**
 * Starts or ends the maintenance of a node or an instance, and tells its agent. Returns false if it
 * was in that state already. Throws an error with code `not-found`.
 */
export async function setMaintenance(
  context: ServerContext,
  origin: WriteOrigin,
  request: MaintainRequest,
): Promise<boolean> {
  const { enable, reason } = request;
  if (reason.length > MAX_MAINTENANCE_REASON_LENGTH)
    throw new BadRequestError(`The reason has over ${MAX_MAINTENANCE_REASON_LENGTH} characters`);
  await context.raft.readBarrier();
  await context.logVersions.waitForMinimum();
  const target = findTarget(context, request);
  const body = { ...target, isActive: enable, reason };
  const label = labelUpkeep("edits", target.node, "maintenance");
  const hasChanged = hasFeature(context.logVersions.common, "stored maintenance")
    ? unwrapWriteOutcome(await propose(context, "catalog.maintain", body, origin, label))
    : await writeCheckOnly(context, origin, body, label);
  if (target.hasAgent) announce(context, target.node, getMaintenanceCheckId(target.serviceId));
  return hasChanged;
}

/**
 * Identifies the node and the instance. A node that has left is still known, as a member or by an
 * earlier decision, but its instances are not. Any other name is probably misspelled.
 */
function findTarget({ state, members }: ServerContext, request: MaintainRequest): Target {
  const { serviceId } = request;
  const present = state.catalog.findNode(request.node);
  const decided = findMaintenance(state.tables, request);
  if (present !== undefined) {
    const { node, id: nodeId } = present;
    const serviceName = state.catalog.findInstance(node, serviceId)?.service;
    if (serviceId !== "" && serviceName === undefined && decided === undefined)
      throw new KvorumError(
        "not-found",
        `The node ${quoteGoString(node)} has no instance with the ID ${quoteGoString(serviceId)}`,
      );
    const hasAgent =
      decided?.hasAgent === true || state.health.findCheck(node, SERF_CHECK_ID) !== undefined;
    return {
      node,
      nodeId,
      serviceId,
      serviceName: serviceName ?? decided?.serviceName ?? "",
      hasAgent,
    };
  }
  const wanted = request.node.toLowerCase();
  const member = members.members().find(({ name }) => name.toLowerCase() === wanted);
  const known = member
    ? { node: member.name, nodeId: member.id, hasAgent: true }
    : (decided ?? listNodeMaintenance(state.tables, request.node)[0]);
  if (known === undefined)
    throw new KvorumError("not-found", `The catalog has no node ${quoteGoString(request.node)}`);
  const { node, nodeId, hasAgent } = known;
  return { node, nodeId, serviceId, serviceName: decided?.serviceName ?? "", hasAgent };
}

/** Until an upgrade is finalized, a maintenance is only a check, which its agent takes over. */
async function writeCheckOnly(
  context: ServerContext,
  origin: WriteOrigin,
  { node: name, serviceId, isActive, reason, hasAgent }: CommandBodies["catalog.maintain"],
  label: WriteLabel,
): Promise<boolean> {
  const { state, platform } = context;
  const node = state.catalog.findNode(name);
  if (node === undefined) throw createUpgradeRequiredError("maintenance for a node that has left");
  const check = buildMaintenanceCheck(name, reason, state.catalog.findInstance(name, serviceId));
  if (isActive === (state.health.findCheck(name, check.checkId) !== undefined)) return false;
  const labeled = origin.withNote({ response: true });
  if (isActive) {
    const checks = [{ ...check, output: hasAgent ? MAINTENANCE_REQUEST_OUTPUT : "" }];
    const { createIndex: _created, modifyIndex: _modified, ...stored } = node;
    const registration = { node: stored, skipNodeUpdate: true, service: undefined, checks };
    unwrapWriteOutcome(await propose(context, "catalog.register", registration, labeled, label));
  } else {
    const removal = {
      node: name,
      serviceId: "",
      checkId: check.checkId,
      at: platform.clock.wall(),
    };
    unwrapWriteOutcome(await propose(context, "catalog.remove", removal, labeled));
  }
  return true;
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
