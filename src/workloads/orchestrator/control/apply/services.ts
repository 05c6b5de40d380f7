import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  type AppliedObject,
  FIRST_REVISION,
  type FieldChange,
  getServiceView,
  getTaskView,
  omitCredentials,
  type ServiceRow,
  type ServiceSpec,
  serviceSpecSchema,
  type TaskSpec,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import {
  applyServiceSpecUpdate,
  hasRunningContainer,
  haveSamePlacement,
  haveSameWorkload,
  omitStoreMetadata,
} from "../../plan/index.ts";
import { wrapErrorsWithObjectRef } from "../errors.ts";
import { retainAutoscaledReplicas } from "../services/autoscaling.ts";
import { resolveNetworks, resolveSecretAndConfigIds } from "../services/dependencies.ts";
import { withKeyAccess } from "../services/key-access.ts";
import {
  applyServiceUpdate,
  checkServiceReferences,
  deleteService,
  hasSameMode,
  inheritCredentials,
  insertService,
  validateService,
} from "../services/write.ts";
import type { Transaction } from "../transaction.ts";
import type { ObjectApplyOutcome } from "./objects.ts";

/** Maximum length of a value in the field changes of a dry run. Longer values are truncated. */
const MAX_DIFF_VALUE_LENGTH = 300;
/**
 * Matches secret and config ID fields. They are omitted from diffs, because the corresponding name
 * field already shows the change.
 */
const DERIVED_FIELDS = /\.(Secrets\.\d+\.SecretID|Configs\.\d+\.ConfigID)$/;

export function applyService(
  tx: Transaction,
  input: ServiceSpec,
  stored?: ServiceRow,
): ObjectApplyOutcome {
  const resolved = resolveSecretAndConfigIds(tx.view, resolveNetworks(tx.view, input));
  const scaled = retainAutoscaledReplicas(withKeyAccess(tx, resolved, stored?.spec), stored?.spec);
  const spec = stored === undefined ? scaled.spec : inheritState(tx, scaled.spec, stored);
  const warnings = [...validateService(tx, spec, stored), ...scaled.warnings];
  const changes =
    tx.isDryRun && stored !== undefined
      ? listSpecChanges(tx.view, serviceSpecSchema(stored.spec, "spec"), spec)
      : [];
  const details = changes.length === 0 ? {} : { changes };
  if (stored !== undefined && hasSameMode(stored.spec, spec)) {
    // Decode the stored spec before comparing, so that both specs have the same defaults.
    const isUnchanged = deepEqual(serviceSpecSchema(stored.spec, "spec"), spec);
    // Deploying a renamed service under its old name cancels its removal.
    const { successors, ...kept } = stored;
    const { specIndex } = isUnchanged
      ? stored
      : applyServiceUpdate(tx, stored, (revision) => applyServiceSpecUpdate(kept, spec, revision));
    if (isUnchanged && successors !== undefined) applyServiceUpdate(tx, stored, () => kept);
    if (spec.Owner?.FrontEnd === "compose") endRestartBackoff(tx, stored);
    return {
      id: stored.id,
      action: isUnchanged ? "unchanged" : "update",
      revision: specIndex,
      warnings,
      ...details,
    };
  }
  if (stored !== undefined) deleteService(tx, stored);
  const created = insertService(tx, spec);
  return {
    id: created.id,
    action: stored === undefined ? "create" : "replace",
    revision: FIRST_REVISION,
    warnings: [...warnings, ...created.warnings],
    ...details,
  };
}

/** Lets the replicas that back off after failures try again now. A configured delay still applies. */
function endRestartBackoff(tx: Transaction, { id }: ServiceRow): void {
  for (const task of tx.base.tasksOfService(id)) {
    const isDelayed = task.desiredState === "ready" && (task.notBefore ?? 0) > tx.now;
    if (isDelayed && getTaskView(task.spec).restart.replacement.delayMs === undefined)
      tx.put("tasks", {
        ...omitStoreMetadata(task),
        notBefore: undefined,
        restarts: { count: 0, times: [], ...task.restarts, inRow: 0 },
      });
  }
}

/**
 * Validates the changed services against the state after the whole request is applied. The order of
 * objects in the request therefore does not matter, and two services can swap ports.
 */
export function* checkAppliedServices(
  tx: Transaction,
  objects: readonly AppliedObject[],
): Generator<void, void> {
  for (const object of objects) {
    const row = object.kind === "service" ? tx.view.services.get(object.id) : undefined;
    if (row === undefined || object.action === "unchanged") continue;
    const previous = tx.base.services.get(row.id)?.spec;
    wrapErrorsWithObjectRef(object, () =>
      checkServiceReferences(tx.view, row.spec, { id: row.id, previous }),
    );
    yield;
  }
}

/**
 * Copies the `ForceUpdate` counter and registry credentials from the stored spec, because a
 * declarative file does not contain them.
 */
function inheritState(tx: Transaction, spec: ServiceSpec, stored: ServiceRow): ServiceSpec {
  const ForceUpdate = chooseForceUpdate(tx, spec, stored);
  return inheritCredentials(
    { ...spec, TaskTemplate: { ...spec.TaskTemplate, ForceUpdate } },
    stored.spec,
  );
}

/**
 * Returns the `ForceUpdate` counter of an applied spec. A return to a spec that still runs takes the
 * counter of its tasks, because retries of the abandoned update may have raised the stored one.
 */
function chooseForceUpdate(tx: Transaction, spec: ServiceSpec, stored: ServiceRow): number {
  const wanted = getServiceView(spec).taskSpec;
  const current = getServiceView(stored.spec).taskSpec;
  if (wanted.ForceUpdate > current.ForceUpdate) return wanted.ForceUpdate;
  const matches = (other: TaskSpec): boolean =>
    haveSamePlacement(wanted, other) &&
    haveSameWorkload({ ...wanted, ForceUpdate: other.ForceUpdate }, other);
  if (current.ForceUpdate === 0 || matches(current)) return current.ForceUpdate;
  const running = tx.base.tasksOfService(stored.id).filter(hasRunningContainer);
  const specs = new Map(running.map((task) => [task.specIndex, task.spec]));
  const counters = [...specs.values()].filter(matches).map(({ ForceUpdate }) => ForceUpdate);
  return counters.length === 0 ? current.ForceUpdate : Math.max(...counters);
}

/** Lists the fields in which two specs differ, without registry credentials. */
function listSpecChanges(
  view: WorkloadStateView,
  before: ServiceSpec,
  after: ServiceSpec,
): readonly FieldChange[] {
  const changes = compare("", toReadableSpec(view, before), toReadableSpec(view, after));
  return changes.filter(({ path }) => !DERIVED_FIELDS.test(path));
}

function toReadableSpec(view: WorkloadStateView, spec: ServiceSpec): ServiceSpec {
  const task = omitCredentials(spec.TaskTemplate);
  const Networks = (task.Networks ?? []).map(({ Target = "", ...attachment }) => ({
    ...attachment,
    Target: view.networks.get(Target)?.spec.Name ?? Target,
  }));
  Networks.sort((a, b) => (a.Target < b.Target ? -1 : 1));
  return { ...spec, TaskTemplate: { ...task, Networks } };
}

function compare(path: string, before: unknown, after: unknown): FieldChange[] {
  if (deepEqual(before, after)) return [];
  if (isStringList(before) && isStringList(after)) {
    // Show only the items that differ, such as one of many environment variables.
    const [removed, added] = [subtract(before, after), subtract(after, before)];
    const isReordered = removed.length + added.length === 0;
    return [isReordered ? toChange(path, before, after) : toChange(path, removed, added)];
  }
  if (!isContainer(before) || !isContainer(after)) return [toChange(path, before, after)];
  const [left, right] = [
    new Map(Object.entries(before ?? {})),
    new Map(Object.entries(after ?? {})),
  ];
  const changes = [...new Set([...left.keys(), ...right.keys()])].flatMap((key) =>
    compare(path === "" ? key : `${path}.${key}`, left.get(key), right.get(key)),
  );
  // An empty object can be significant, as in `Mode.Global`.
  return changes.length === 0 ? [toChange(path, before, after)] : changes;
}

function isContainer(value: unknown): value is object | undefined {
  return value === undefined || (typeof value === "object" && !isStringList(value));
}

function isStringList(value: unknown): value is readonly string[] {
  return (
    Array.isArray(value) && value.length > 0 && value.every((item) => typeof item === "string")
  );
}

function subtract(items: readonly string[], others: readonly string[]): readonly string[] {
  const excluded = new Set(others);
  return items.filter((item) => !excluded.has(item));
}

function toChange(path: string, before: unknown, after: unknown): FieldChange {
  return { path, before: formatValue(before), after: formatValue(after) };
}

function formatValue(value: unknown): string {
  if (value === undefined) return "";
  const text = Array.isArray(value)
    ? value.join(", ")
    : typeof value === "object"
      ? JSON.stringify(value)
      : String(value);
  return text.length > MAX_DIFF_VALUE_LENGTH ? `${text.slice(0, MAX_DIFF_VALUE_LENGTH)}…` : text;
}
