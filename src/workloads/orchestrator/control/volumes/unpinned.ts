import {
  type AppliedObject,
  buildSlotVolumeSpec,
  generateSwarmId,
  getServiceView,
  type ObjectOwner,
  toVolumeNodeRef,
} from "../../../../model/workload/index.ts";
import { getNodeHostname, listRows } from "../references.ts";
import type { Transaction } from "../transaction.ts";
import { findVolumeOnNode } from "./references.ts";

/**
 * Deletes the copies of a project's volume that has no record because it pins no task. Each copy
 * gets a record that is marked for removal, which makes its node delete it.
 */
export function deleteUnpinnedVolume(
  tx: Transaction,
  localName: string,
  owner: ObjectOwner,
): Pick<AppliedObject, "action" | "warnings"> {
  const { view } = tx;
  const user = listRows(view.services).find(({ spec }) =>
    getServiceView(spec).task.main.Mounts?.some(({ Source }) => Source === localName),
  );
  if (user !== undefined) {
    const warning = `volume ${localName} is in use by service ${user.spec.Name}`;
    return { action: "unchanged", warnings: [warning] };
  }
  const warnings: string[] = [];
  let action: AppliedObject["action"] = "unchanged";
  for (const node of listRows(view.nodes)) {
    const { volumes = [], writers = [] } = node.inventory ?? {};
    const copy = volumes.find((volume) => volume.localName === localName);
    if (copy === undefined || findVolumeOnNode(view, localName, node) !== undefined) continue;
    const writer = writers.find((one) => one.localName === localName);
    const isOwn = copy.service?.startsWith(`${owner.Name}_`) === true;
    if (writer !== undefined || !isOwn) {
      const reason = writer
        ? `container ${writer.container} is using it`
        : "no task of this project created it";
      warnings.push(`volume ${localName} stays on ${getNodeHostname(node)}, because ${reason}`);
      continue;
    }
    const id = generateSwarmId(tx.context.platform.random);
    const spec = buildSlotVolumeSpec(id, { kind: "named", localName });
    tx.put("volumes", {
      id,
      spec: { ...spec, Namespace: owner.Name, Owner: owner },
      service: "",
      binding: { ...toVolumeNodeRef(node.id, node), index: view.index },
      removing: true,
    });
    action = "remove";
  }
  return { action, warnings };
}
