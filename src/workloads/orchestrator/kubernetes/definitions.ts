import { getPrefixRangeEnd, type TreeView } from "../../../lib/util/collections/cow-tree.ts";
import { buildResourcePrefix, listDefinitions, type ResourceRow } from "../../../model/index.ts";
import {
  asDefinition,
  type Condition,
  type CustomResourceDefinition,
  DEFINITION_FINALIZER,
  type DefinitionNames,
  getDefinedKind,
  type Kind,
} from "../../../model/kubernetes/index.ts";
import {
  findCondition,
  isTerminating,
  setConditionTransitionTimes,
  withoutFinalizer,
} from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { INDEXES } from "./topics.ts";

/**
 * Accepts a definition's names once no other definition holds them, and removes a deleted
 * definition once its objects are gone. Each of them is deleted by its own pass.
 */
export function reconcileDefinition(pass: ReconcileContext): void {
  const stored = asDefinition(pass.get("CustomResourceDefinition", pass.name));
  if (stored === undefined) return;
  const { resources } = pass.view;
  if (isTerminating(stored) && !hasObjects(resources, getDefinedKind(stored))) {
    const finalized = withoutFinalizer(stored, DEFINITION_FINALIZER);
    pass.put(finalized);
    pass.delete(finalized);
    return;
  }
  const definition = withDefinitionStatus(stored, resources, pass.now);
  if (findCondition(definition.status?.conditions, "NamesAccepted")?.status !== "True")
    pass.subscribe(INDEXES.kind("CustomResourceDefinition", ""));
  pass.put(definition);
}

export function hasObjects(
  resources: TreeView<ResourceRow>,
  kind: Kind,
  namespace?: string,
): boolean {
  const prefix = buildResourcePrefix(kind, namespace);
  return resources.entries(prefix, getPrefixRangeEnd(prefix)).next().done !== true;
}

/** Sets the accepted names, the conditions and the stored versions. `now` is in milliseconds. */
export function withDefinitionStatus(
  definition: CustomResourceDefinition,
  resources: TreeView<ResourceRow>,
  now: number,
): CustomResourceDefinition {
  const { spec, status = {} } = definition;
  const conflict = findNameConflict(definition, resources);
  const isEstablished =
    conflict === undefined || findCondition(status.conditions, "Established")?.status === "True";
  const conditions = [
    conflict ?? buildCondition("NamesAccepted", "NoConflicts", "no conflicts found"),
    isEstablished
      ? buildCondition(
          "Established",
          "InitialNamesAccepted",
          "the initial names have been accepted",
        )
      : buildCondition("Established", "NotAccepted", "not all names are accepted", "False"),
  ];
  if (isTerminating(definition))
    conditions.push(
      buildCondition("Terminating", "InstanceDeletionInProgress", "its objects are being deleted"),
    );
  const current = spec.versions.filter(({ storage }) => storage).map(({ name }) => name);
  const previousNames = status.acceptedNames ?? { plural: "", kind: "" };
  return {
    ...definition,
    status: {
      acceptedNames: conflict === undefined ? spec.names : previousNames,
      conditions: setConditionTransitionTimes(conditions, status.conditions, now),
      storedVersions: [...new Set([...(status.storedVersions ?? []), ...current])],
    },
  };
}

/** Returns a false `NamesAccepted` condition if another definition holds one of the names. */
function findNameConflict(
  { metadata, spec, status }: CustomResourceDefinition,
  resources: TreeView<ResourceRow>,
): Condition | undefined {
  const own = listNames(status?.acceptedNames).map(([, name]) => name);
  const taken = listDefinitions(resources)
    .filter((other) => other.spec.group === spec.group && other.metadata.name !== metadata.name)
    .flatMap((other) => listNames(other.status?.acceptedNames))
    .map(([, name]) => name);
  const [field, name] =
    listNames(spec.names).find(([, each]) => taken.includes(each) && !own.includes(each)) ?? [];
  if (field === undefined) return undefined;
  return buildCondition(
    "NamesAccepted",
    `${field}Conflict`,
    `"${name}" is already in use`,
    "False",
  );
}

/** Returns the names that must be unique in a group, each with the field that holds it. */
function listNames(names: DefinitionNames | undefined): (readonly [string, string | undefined])[] {
  if (names === undefined) return [];
  return [
    ["ListKind", names.listKind],
    ["Kind", names.kind],
    ...(names.shortNames ?? []).map((name) => ["ShortNames", name] as const),
    ["Singular", names.singular],
    ["Plural", names.plural],
  ];
}

function buildCondition(
  type: string,
  reason: string,
  message: string,
  status: Condition["status"] = "True",
): Condition {
  return { type, status, reason, message };
}
