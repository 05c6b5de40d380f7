import { groupBy } from "../../../../lib/util/collections/maps.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { isRecord } from "../../../../lib/util/objects.ts";
import {
  getChildType,
  toObjectOrEmpty,
  type UnstructuredObject,
  type ValueType,
} from "../../../../model/kubernetes/schema/index.ts";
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
const PATHS_PER_STEP = 256;

export function joinFieldPath(path: FieldPath, step: string): FieldPath {
  return path + SEPARATOR + step;
}

/** Returns the parts of a value, or `undefined` if it is a scalar or atomic. */
export function listChildFields(
  value: unknown,
  type: ValueType | undefined,
): readonly ChildField[] | undefined {
  if (type?.kind === "list" && type.applyKeys !== undefined && Array.isArray(value)) {
    const { applyKeys } = type;
    const prefix = applyKeys.length === 0 ? "v" : "k";
    return value.map((item) => ({
      step: `${prefix}:${getListItemMergeKey(item, type, applyKeys)}`,
      key: "",
      value: item,
      type: type.item,
    }));
  }
  if ((type?.kind !== "struct" && type?.kind !== "map") || type.atomic) return undefined;
  // A custom object may have `null`, or any other value where its schema allows one.
  if (!isRecord(value)) return undefined;
  return Object.keys(value).map((key) => ({
    step: `f:${key}`,
    key,
    value: value[key],
    type: getChildType(type, key),
  }));
}

/** Returns all nested values of an object, keyed by field path. */
export function* flattenObject(
  object: unknown,
  type: ValueType,
): Generator<void, Map<FieldPath, FieldNode>> {
  const nodes = new Map<FieldPath, FieldNode>();
  function* visit(children: readonly ChildField[], parent: FieldPath): Generator<void, void> {
    for (const child of children) {
      const path = joinFieldPath(parent, child.step);
      const grandchildren = listChildFields(child.value, child.type);
      nodes.set(path, { value: child.value, isLeaf: grandchildren === undefined });
      if (nodes.size % PATHS_PER_STEP === 0) yield;
      if (grandchildren !== undefined) yield* visit(grandchildren, path);
    }
  }
  yield* visit(listChildFields(object, type) ?? [], "");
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
export function* addAncestorFieldPaths(
  paths: Iterable<FieldPath>,
): Generator<void, ReadonlySet<FieldPath>> {
  const result = new Set(paths);
  let count = 0;
  // The loop also visits the ancestors that it adds, so each path needs only its nearest one.
  for (const path of result) {
    let end = path.lastIndexOf(SEPARATOR);
    while (end > 0 && !isNamedField(path.slice(0, end))) end = path.lastIndexOf(SEPARATOR, end - 1);
    if (end > 0) result.add(path.slice(0, end));
    if (++count % PATHS_PER_STEP === 0) yield;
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
 * Converts a `FieldsV1` tree to a set of paths. A path is included if its node is an empty object
 * or has a `.` key.
 */
export function* parseFieldSet(tree: unknown): Generator<void, ReadonlySet<FieldPath>> {
  const paths = new Set<FieldPath>();
  function* visit(node: unknown, path: FieldPath): Generator<void, void> {
    const children = toObjectOrEmpty(node);
    const steps = Object.keys(children);
    if (steps.length === 0 && path !== "" && paths.add(path).size % PATHS_PER_STEP === 0) yield;
    for (const step of steps)
      yield* visit(children[step], step === "." ? path : joinFieldPath(path, step));
  }
  yield* visit(tree, "");
  return paths;
}

export function* formatFieldSet(paths: Iterable<FieldPath>): Generator<void, UnstructuredObject> {
  const steps: string[][] = [];
  for (const path of [...paths].sort())
    if (steps.push(path.split(SEPARATOR)) % PATHS_PER_STEP === 0) yield;
  return yield* buildTree(steps, 1);
}

/** Builds the subtree of paths that share their steps before `depth`. */
function* buildTree(
  paths: readonly (readonly string[])[],
  depth: number,
): Generator<void, UnstructuredObject> {
  const groups = groupBy(paths, (path) => path[depth] ?? ".");
  const subtrees: [string, UnstructuredObject][] = [];
  for (const [step, group] of groups) {
    const isLeaf = group.every((path) => path.length <= depth + 1);
    subtrees.push([step, isLeaf ? {} : yield* buildTree(group, depth + 1)]);
    if (subtrees.length % PATHS_PER_STEP === 0 || group.length >= PATHS_PER_STEP) yield;
  }
  return Object.fromEntries(subtrees);
}
