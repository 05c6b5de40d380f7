import { getPrefixRangeEnd, type TreeView } from "../lib/util/collections/cow-tree.ts";
import type { DeleteChange, ObjectRow, PutChange } from "./changes.ts";
import {
  type AnyKubeObject,
  asDefinition,
  type CustomKind,
  type CustomResourceDefinition,
  getDefinedKind,
  getDefinitionName,
  type Kind,
  type KubeObject,
  type KubeObjectOfKind,
} from "./kubernetes/index.ts";

/**
 * A stored Kubernetes object. The ID is `KIND/NAMESPACE/NAME`, so the table is ordered by kind and
 * namespace. `modifyIndex` is the object's `resourceVersion`.
 */
export interface ResourceRow<T extends KubeObject = AnyKubeObject> extends ObjectRow {
  readonly object: T;
}

/** A committed change. `before` is absent for a creation, and `after` for a deletion. */
export interface ResourceChange {
  readonly index: number;
  readonly before: ResourceRow | undefined;
  readonly after: ResourceRow | undefined;
}

/** Returns a row ID. The namespace of a cluster-scoped object is `undefined` or empty. */
export function buildResourceId(kind: string, namespace: string | undefined, name: string): string {
  return `${kind}/${namespace ?? ""}/${name}`;
}

export function getResourceId({ kind, metadata }: KubeObject): string {
  return buildResourceId(kind, metadata.namespace, metadata.name);
}

/** Returns the common prefix of the row IDs of a kind, in one namespace or in all. */
export function buildResourcePrefix(kind: Kind, namespace?: string): string {
  return namespace === undefined ? `${kind}/` : `${kind}/${namespace}/`;
}

export function getResource<K extends Kind>(
  resources: TreeView<ResourceRow>,
  kind: K,
  namespace: string | undefined,
  name: string,
): ResourceRow<KubeObjectOfKind<K>> | undefined {
  const row: ResourceRow<KubeObject> | undefined = resources.get(
    buildResourceId(kind, namespace, name),
  );
  return row as ResourceRow<KubeObjectOfKind<K>> | undefined;
}

/** Returns the objects of a kind, in one namespace or in all, ordered by ID. */
export function listResources<K extends Kind>(
  resources: TreeView<ResourceRow>,
  kind: K,
  namespace?: string,
): readonly ResourceRow<KubeObjectOfKind<K>>[] {
  return [...iterateResources(resources, kind, namespace)];
}

/** Like `listResources`, but reads each row only when the caller asks for it. */
export function* iterateResources<K extends Kind>(
  resources: TreeView<ResourceRow>,
  kind: K,
  namespace?: string,
): Generator<ResourceRow<KubeObjectOfKind<K>>> {
  const prefix = buildResourcePrefix(kind, namespace);
  for (const [, row] of resources.entries(prefix, getPrefixRangeEnd(prefix)))
    yield row as ResourceRow<KubeObject> as ResourceRow<KubeObjectOfKind<K>>;
}

export function listDefinitions(
  resources: TreeView<ResourceRow>,
): readonly CustomResourceDefinition[] {
  const rows = listResources(resources, "CustomResourceDefinition");
  return rows.flatMap(({ object }) => asDefinition(object) ?? []);
}

/** Returns the definition of a custom kind, or `undefined` if it has been deleted. */
export function findDefinition(
  resources: TreeView<ResourceRow>,
  kind: CustomKind,
): CustomResourceDefinition | undefined {
  const row = getResource(resources, "CustomResourceDefinition", "", getDefinitionName(kind));
  const definition = asDefinition(row?.object);
  return definition && getDefinedKind(definition) === kind ? definition : undefined;
}

/**
 * Returns the table change that stores an object. `seen` is the expected `modifyIndex` of the row,
 * or 0 for a new object.
 */
export function buildResourcePutChange(
  object: AnyKubeObject,
  seen: number,
): PutChange<"resources", ResourceRow> {
  return { table: "resources", seen, put: { id: getResourceId(object), object } };
}

/**
 * Returns a table change that deletes a row. The deletion applies only if the row has not been
 * modified since the caller read it.
 */
export function buildResourceDeleteChange({
  id,
  modifyIndex,
}: ResourceRow): DeleteChange<"resources"> {
  return { table: "resources", seen: modifyIndex, delete: id };
}
