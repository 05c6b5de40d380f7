import { deepEqual } from "../../../lib/util/deep-equal.ts";
import {
  getChildType,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
  type ValueType,
} from "../../../model/kubernetes/schema/index.ts";
import { getListItemMergeKey } from "./lists.ts";

/**
 * The path of a value in an object, encoded as newline-prefixed segments in Kubernetes' `FieldsV1`
 * notation. A segment is `f:NAME` for a field, `k:KEYS` for a list item, or `v:VALUE` for a set
 * member.
 */
export type FieldPath = string;

export interface FieldNode {
  readonly value: unknown;
  /** Whether the value is atomic, which means that its parts cannot have separate owners. */
  readonly isLeaf: boolean;
}

/** A part of a value that can have its own owner. */
export interface ChildField {
  readonly step: string;
  /** The field name, or empty for a list item. */
  readonly key: string;
  readonly value: unknown;
  readonly type: ValueType | undefined;
}

const SEPARATOR = "\n";

export function joinFieldPath(path: FieldPath, step: string): FieldPath {
  return path + SEPARATOR + step;
}

/** Returns the parts of a value, or `undefined` if it is a scalar or atomic. */
export function listChildFields(
  value: unknown,
  type: ValueType | undefined,
): readonly ChildField[] | undefined {
  if (type?.kind === "list" && type.applyKeys !== undefined) {
    const { applyKeys } = type;
    const prefix = applyKeys.length === 0 ? "v" : "k";
    return toArrayOrEmpty(value).map((item) => ({
      step: `${prefix}:${getListItemMergeKey(item, type, applyKeys)}`,
      key: "",
      value: item,
      type: type.item,
    }));
  }
  if ((type?.kind !== "struct" && type?.kind !== "map") || type.atomic) return undefined;
  return Object.entries(toObjectOrEmpty(value)).map(([key, child]) => ({
    step: `f:${key}`,
    key,
    value: child,
    type: getChildType(type, key),
  }));
}

/** Returns all nested values of an object, keyed by field path. */
export function flattenObject(object: unknown, type: ValueType): ReadonlyMap<FieldPath, FieldNode> {
  const nodes = new Map<FieldPath, FieldNode>();
  const visit = (children: readonly ChildField[], parent: FieldPath): void => {
    for (const child of children) {
      const path = joinFieldPath(parent, child.step);
      const grandchildren = listChildFields(child.value, child.type);
      nodes.set(path, { value: child.value, isLeaf: grandchildren === undefined });
      visit(grandchildren ?? [], path);
    }
  };
  visit(listChildFields(object, type) ?? [], "");
  return nodes;
}

/** Compares `before` with `after`, and returns the paths that were added or changed. */
export function listChangedPaths(
  before: ReadonlyMap<FieldPath, FieldNode>,
  after: ReadonlyMap<FieldPath, FieldNode>,
): readonly FieldPath[] {
  const changed = [...after].filter(([path, { value, isLeaf }]) =>
    isLeaf ? !deepEqual(value, before.get(path)?.value) : !before.has(path),
  );
  return changed.map(([path]) => path);
}

export function isNamedField(path: FieldPath): boolean {
  return path.startsWith("f:", path.lastIndexOf(SEPARATOR) + 1);
}

/**
 * Returns the paths plus each ancestor path that is a named field. Ancestors that are list items
 * are not added.
 */
export function addAncestorFieldPaths(paths: Iterable<FieldPath>): ReadonlySet<FieldPath> {
  const result = new Set(paths);
  for (const path of [...result]) {
    for (let end = path.indexOf(SEPARATOR, 1); end > 0; end = path.indexOf(SEPARATOR, end + 1))
      if (isNamedField(path.slice(0, end))) result.add(path.slice(0, end));
  }
  return result;
}

/** Formats a path for messages, such as `.spec.containers[name="web"].image`. */
export function formatFieldPath(path: FieldPath): string {
  const steps = path.split(SEPARATOR).slice(1);
  return steps.map((step) => describeStep(step.charAt(0), step.slice(2))).join("");
}

function describeStep(prefix: string, text: string): string {
  if (prefix === "f") return `.${text}`;
  return prefix === "v" ? `[=${text}]` : `[${text.slice(1, -1).replace(/"(\w+)":/g, "$1=")}]`;
}

/**
 * Converts a `FieldsV1` tree to a list of paths. A path is included if its node is an empty object
 * or has a `.` key.
 */
export function parseFieldSet(tree: unknown, path: FieldPath = ""): readonly FieldPath[] {
  const entries = Object.entries(toObjectOrEmpty(tree));
  if (entries.length === 0) return path === "" ? [] : [path];
  return entries.flatMap(([step, child]) =>
    parseFieldSet(child, step === "." ? path : joinFieldPath(path, step)),
  );
}

export function formatFieldSet(paths: Iterable<FieldPath>): UnstructuredObject {
  return buildTree([...paths].sort().map((path) => path.split(SEPARATOR).slice(1)));
}

function buildTree(paths: readonly (readonly string[])[]): UnstructuredObject {
  const groups = new Map<string, string[][]>();
  for (const [step = ".", ...rest] of paths) {
    const group = groups.get(step) ?? [];
    groups.set(step, group);
    group.push(rest);
  }
  const subtrees = [...groups].map(([step, group]) => [
    step,
    group.every((rest) => rest.length === 0) ? {} : buildTree(group),
  ]);
  return Object.fromEntries(subtrees);
}
