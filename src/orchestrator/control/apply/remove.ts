import {
  type AppliedObject,
  formatVolumeReference,
  type ObjectKind,
  type ObjectOwner,
  type ObjectRemovalRequest,
  type WorkloadRows,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { createPreconditionError } from "../errors.ts";
import { deleteNetwork, getNetworkInUseMessage } from "../networks/remove.ts";
import { checkOwner } from "../ownership.ts";
import { findByName } from "../references.ts";
import { describeSecretOrConfigUsage } from "../secrets-configs.ts";
import { deleteService } from "../services/write.ts";
import type { Transaction } from "../transaction.ts";
import { deleteVolume, describeForeignUse, describeVolumeUse } from "../volumes/remove.ts";

interface Remover<Row> {
  /**
   * Returns a message that describes what still uses the object and prevents its removal, or
   * `undefined` if the object is unused.
   */
  readonly describeUse?: (view: WorkloadStateView, row: Row) => string | undefined;
  readonly remove: (tx: Transaction, row: Row) => void;
}

const REMOVERS: { readonly [Kind in ObjectKind]: Remover<WorkloadRows[`${Kind}s`]> } = {
  network: { describeUse: getNetworkInUseMessage, remove: deleteNetwork },
  secret: {
    describeUse: (view, row) => describeSecretOrConfigUsage(view, "secret", row),
    remove: (tx, { id }) => tx.remove("secrets", id),
  },
  config: {
    describeUse: (view, row) => describeSecretOrConfigUsage(view, "config", row),
    remove: (tx, { id }) => tx.remove("configs", id),
  },
  volume: { describeUse: describeVolumeUse, remove: deleteVolume },
  service: { remove: deleteService },
  route: { remove: (tx, { id }) => tx.remove("routes", id) },
};

export function removeObject<Kind extends ObjectKind>(
  tx: Transaction,
  { kind, name, ifUnused }: Omit<ObjectRemovalRequest, "kind"> & { readonly kind: Kind },
  owner: ObjectOwner | undefined,
): AppliedObject {
  const row = findByName(tx.view, kind, name);
  if (row === undefined) return { kind, name, id: "", action: "unchanged", warnings: [] };
  checkOwner(kind, row.spec, owner);
  const remover = REMOVERS[kind];
  // The stored name of a slot's volume ends in its ID, which users do not know.
  const volume = kind === "volume" ? tx.view.volumes.get(row.id) : undefined;
  const removed = { kind, name: volume ? formatVolumeReference(volume) : name, id: row.id };
  // The node would delete such a volume as soon as the container is removed, however much later.
  const foreignUse = ifUnused && volume ? describeForeignUse(tx.view, volume) : undefined;
  const use = remover.describeUse?.(tx.view, row) ?? foreignUse;
  if (use === undefined) {
    remover.remove(tx, row);
    return { ...removed, action: "remove", warnings: [] };
  }
  if (ifUnused !== true) throw createPreconditionError(use);
  return { ...removed, action: "unchanged", warnings: [use] };
}
