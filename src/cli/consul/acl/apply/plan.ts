// Compares the files with the cluster.
import { BUILT_IN_POLICY_IDS } from "../../../../model/index.ts";
import { ACL_KINDS, type AclDefinition, formatDefinition, getLabel } from "./definitions.ts";
import type { DeclaredObject } from "./read-files.ts";
import type { StoredObject } from "./read-stored.ts";

export type AclChange =
  | { readonly action: "create"; readonly definition: AclDefinition; readonly stored?: undefined }
  | {
      readonly action: "update" | "delete";
      readonly definition: AclDefinition;
      readonly stored: StoredObject;
    };

export interface AclPlan {
  /** The writes in the order of their dependencies, and then the deletions in the reverse order. */
  readonly changes: readonly AclChange[];
  /** The objects that the files lack, and that the plan keeps. */
  readonly kept: readonly StoredObject[];
  /** All objects after the changes. */
  readonly result: readonly AclDefinition[];
}

export function isBuiltIn({ id }: StoredObject): boolean {
  return BUILT_IN_POLICY_IDS.includes(id);
}

export function planAclChanges(
  declared: readonly DeclaredObject[],
  stored: readonly StoredObject[],
  prunes: boolean,
): AclPlan {
  const storedByLabel = new Map(stored.map((object) => [getLabel(object.definition), object]));
  const pairs = declared.map((object) => {
    const match = storedByLabel.get(getLabel(object.definition));
    return { definition: completeDefinition(object, match?.definition), match };
  });
  const writes = pairs.flatMap(({ definition, match }): readonly AclChange[] => {
    if (match === undefined) return [{ action: "create", definition }];
    if (formatDefinition(match.definition) === formatDefinition(definition)) return [];
    return [{ action: "update", definition, stored: match }];
  });

  const matched = new Set(pairs.map(({ match }) => match));
  const labels = new Set(pairs.map(({ definition }) => getLabel(definition)));
  const others = stored.filter((object) => !matched.has(object));
  // Binding rules can share a name. A second one would go on granting what its file no longer does.
  const isDeleted = (object: StoredObject): boolean =>
    !isBuiltIn(object) && (prunes || labels.has(getLabel(object.definition)));
  const deletions = others
    .filter(isDeleted)
    .map(
      (object): AclChange => ({ action: "delete", definition: object.definition, stored: object }),
    );
  const remaining = others.filter((object) => !isDeleted(object));
  return {
    changes: [...sortByKind(writes), ...sortByKind(deletions).reverse()],
    kept: remaining.filter((object) => !isBuiltIn(object)),
    result: [...pairs, ...remaining].map(({ definition }) => definition),
  };
}

/** Fills the fields that a file of rules cannot state from the stored policy. */
function completeDefinition(
  { definition, hasOnlyRules }: DeclaredObject,
  stored: AclDefinition | undefined,
): AclDefinition {
  if (!hasOnlyRules || definition.kind !== "policy" || stored?.kind !== "policy") return definition;
  return { ...stored, rules: definition.rules };
}

function sortByKind(changes: readonly AclChange[]): AclChange[] {
  return ACL_KINDS.flatMap((kind) => changes.filter(({ definition }) => definition.kind === kind));
}
