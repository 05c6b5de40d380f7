import {
  formatVolumeReference,
  isSameMachine,
  type NodeRow,
  toVolumeNodeRef,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import { omitStoreMetadata } from "../../plan/index.ts";
import { createPreconditionError } from "../errors.ts";
import { listRows } from "../references.ts";
import type { Transaction } from "../transaction.ts";
import { listBoundSlots, listVolumeTasks } from "./references.ts";

/**
 * Binds volumes, and the slots that mount them, to a node that has their data. Each volume's
 * generation increases by one, and its data on the previous node becomes a stale copy. Throws if a
 * task uses one of the volumes.
 */
export function rebindVolumes(tx: Transaction, rows: readonly VolumeRow[], node: NodeRow): void {
  const { view, now } = tx;
  const binding = { ...toVolumeNodeRef(node.id, node), index: view.index };
  for (const service of listRows(view.services)) {
    const slots = rows.flatMap((row) => listBoundSlots(view, service, row));
    if (slots.length === 0) continue;
    const moved = Object.fromEntries(slots.map((slot) => [slot, binding]));
    const volumeBindings = { ...service.volumeBindings, ...moved };
    tx.put("services", { ...omitStoreMetadata(service), volumeBindings });
  }
  for (const row of rows) {
    const [user] = listVolumeTasks(view, row);
    if (user !== undefined && view.nodes.get(user.nodeId)?.status.state === "ready")
      throw createPreconditionError(
        `volume ${formatVolumeReference(row)} is in use by service ${user.serviceName}`,
      );
    const { staleCopies = [], ...rest } = omitStoreMetadata(row);
    const { nodeId = "", agentId = "", hostname = "" } = row.binding ?? {};
    const previous = nodeId === "" ? [] : [{ nodeId, agentId, hostname, since: now }];
    const copies = [
      ...staleCopies.filter((copy) => view.nodes.get(copy.nodeId) !== undefined),
      ...previous,
    ].filter((copy) => !isSameMachine(copy, binding));
    tx.put("volumes", {
      ...rest,
      binding,
      data: "required",
      generation: (row.generation ?? 0) + 1,
      ...(copies.length > 0 && { staleCopies: copies }),
    });
  }
}
