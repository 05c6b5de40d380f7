import {
  ControlError,
  isOnLostNode,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
  type VolumeBinding,
  type VolumeRelease,
} from "../../../model/index.ts";
import {
  describeNode,
  findDataNode,
  groupBySlot,
  isRunning,
  isStateful,
  isUnplaced,
  omitStoreMetadata,
  shouldTaskRun,
} from "../../plan/index.ts";
import { buildResponse, type SwarmRequestContext, type SwarmRouteHandler } from "../call.ts";
import { badRequest, preconditionError } from "../errors.ts";
import { checkOwner } from "../ownership.ts";
import { findNode, findService } from "../references.ts";

const NO_NODE = { nodeId: "", agentId: "", hostname: "" } as const;

/**
 * `POST /services/{id}/release`: unbinds slots from the nodes that hold their local volumes.
 * `slot=N` selects one slot; the default is every slot that waits for its node. `node=NAME` binds
 * the slots to that node instead, for data that the operator has copied there.
 */
export const releaseSlots: SwarmRouteHandler = (call) => {
  const { view, query, context, tx } = call;
  const service = findService(view, call.id);
  checkOwner("service", service.spec);
  const { Name, Mode } = service.spec;
  if (Mode.Global !== undefined || Mode.GlobalJob !== undefined || !isStateful(service)) {
    throw preconditionError(`service ${Name} has no slots that are bound to nodes`);
  }
  const target = query.has("node") ? findNode(view, query.get("node") ?? "") : undefined;
  const slots = groupBySlot(view.tasksOfService(service.id));
  const now = context.platform.clock.wall();
  const bindings: Record<string, VolumeBinding> = { ...service.volumeBindings };
  const released: VolumeRelease["released"][number][] = [];
  for (const number of selectSlots(call, service, slots)) {
    const slot = slots.get(number) ?? [];
    const from = findDataNode(service, number, slot, { findNode: (id) => view.nodes.get(id), now });
    if (from === undefined && target === undefined) continue;
    bindings[number] = { ...describeDestination(target), index: view.index };
    // Stop the slot's tasks, so that the planner creates a new one that is not bound to the old
    // node.
    const reason = {
      kind: "stopped",
      at: now,
      index: view.index,
      by: "user",
      message: "the slot was released from its node",
    } as const;
    for (const task of slot.filter(
      (one) => shouldTaskRun(one) && one.status.state !== "complete",
    )) {
      tx.put("tasks", { ...omitStoreMetadata(task), desiredState: "shutdown", reason });
    }
    released.push({
      slot: `${Name}.${number}`,
      from: from?.hostname ?? "",
      to: describeDestination(target).hostname,
    });
  }
  if (released.length === 0) throw nothingToRelease(call, Name);
  const put = { ...omitStoreMetadata(service), volumeBindings: bindings };
  tx.put("services", put);
  return buildResponse(200, { released } satisfies VolumeRelease);
};

function describeDestination(node: NodeRow | undefined): Omit<VolumeBinding, "index"> {
  return node === undefined ? NO_NODE : describeNode(node.id, node);
}

/** Returns the slot numbers to release. Rejects a slot whose task is running normally. */
function selectSlots(
  { view, query }: SwarmRequestContext,
  service: ServiceRow,
  slots: ReadonlyMap<number | string, readonly TaskRow[]>,
): readonly number[] {
  const isBlocked = (slot: readonly TaskRow[]): boolean =>
    slot.some(
      (task) =>
        isUnplaced(task) ||
        (shouldTaskRun(task) &&
          task.status.state !== "complete" &&
          isOnLostNode(task, view.nodes.get(task.nodeId))),
    );
  const text = query.get("slot");
  if (text === null)
    return [...slots]
      .flatMap(([key, slot]) => (typeof key === "number" && isBlocked(slot) ? [key] : []))
      .sort((a, b) => a - b);
  if (!/^[1-9]\d{0,8}$/.test(text))
    throw badRequest(`invalid slot "${text}": expected a replica number, starting at 1`);
  const number = Number(text);
  const slot = slots.get(number) ?? [];
  const name = `${service.spec.Name}.${number}`;
  if (slot.length === 0 && service.volumeBindings?.[number] === undefined)
    throw new ControlError("slot-not-found", `slot ${name} not found`);
  if (!isBlocked(slot) && slot.some((task) => shouldTaskRun(task) && isRunning(task))) {
    throw preconditionError(
      `${name} is running with its volumes; drain its node or scale the service down before you release it`,
    );
  }
  return [number];
}

function nothingToRelease({ query }: SwarmRequestContext, name: string): Error {
  const slot = query.get("slot");
  const message =
    slot === null
      ? `no slot of service ${name} is waiting for its node; specify a slot, such as ${name}.1`
      : `${name}.${slot} is not bound to a node`;
  return preconditionError(message);
}
