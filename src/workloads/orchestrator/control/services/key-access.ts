// Turns a service's declaration into a grant. `Transaction.authorize` checks the caller.

import {
  haveSameKeyDeclaration,
  isProcessImage,
  KEY_ACCESS_LABELS,
  type Labels,
  parseKeyAccess,
  type ServiceSpec,
  warnAboutUnknownKeyLabels,
} from "../../../../model/workload/index.ts";
import { generateTaskKey } from "../../../../server/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { omitStoreMetadata } from "../../plan/index.ts";
import { createBadRequestError } from "../errors.ts";
import type { Transaction } from "../transaction.ts";

/** Returns a spec, whose networks are resolved, with the grant that its labels declare. */
export function withKeyAccess(
  tx: Transaction,
  spec: ServiceSpec,
  stored?: ServiceSpec,
): ServiceSpec {
  const { KeyAccess: _sent, ...task } = spec.TaskTemplate;
  const labels = mergeLabels(spec);
  const isUnchanged = stored !== undefined && haveSameKeyDeclaration(labels, mergeLabels(stored));
  const parsed = isUnchanged ? { value: stored.TaskTemplate.KeyAccess } : parseKeyAccess(labels);
  if ("error" in parsed) throw createBadRequestError(`label ${parsed.error}`);
  if (parsed.value === undefined) return { ...spec, TaskTemplate: task };
  if (!canReachAgent(tx.view, spec))
    throw createBadRequestError(
      "a container with access to keys must be on an overlay network or the host's network",
    );
  const { cluster } = tx.view;
  if (cluster !== undefined && cluster.taskKey === undefined) {
    const taskKey = generateTaskKey(tx.context.platform.random);
    tx.put("clusters", { ...omitStoreMetadata(cluster), taskKey });
  }
  return { ...spec, TaskTemplate: { ...task, KeyAccess: parsed.value } };
}

/** Warns of misspelled labels, and of those that a leader without this feature has stored. */
export function warnAboutUncheckedKeyLabels(spec: ServiceSpec): readonly string[] {
  const labels = mergeLabels(spec);
  // `checkLabels` reports the unknown labels of the service itself.
  const containerLabels = Object.keys(labels).filter((name) => !(name in spec.Labels));
  const unknown = warnAboutUnknownKeyLabels(containerLabels, "label");
  if (spec.TaskTemplate.KeyAccess !== undefined) return unknown;
  const unchecked = KEY_ACCESS_LABELS.filter((label) => labels[label]?.includes("/")).map(
    (label) => `Label ${label} predates the upgrade and grants nothing; remove it and add it again`,
  );
  return [...unknown, ...unchecked];
}

function mergeLabels({ Labels, TaskTemplate }: ServiceSpec): Labels {
  return { ...TaskTemplate.ContainerSpec?.Labels, ...Labels };
}

function canReachAgent(
  view: WorkloadStateView,
  { TaskTemplate: task, Networks = [] }: ServiceSpec,
): boolean {
  if (isProcessImage(task.ContainerSpec?.Image ?? "")) return true;
  return [...(task.Networks ?? []), ...Networks].some(({ Target = "" }) =>
    ["overlay", "host"].includes(view.networks.get(Target)?.spec.Driver ?? ""),
  );
}
