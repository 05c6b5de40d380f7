// Compares two JSON documents value by value. The UI bundles this file, so it imports nothing.

export interface PathChange {
  readonly action: "create" | "update" | "delete";
  /** Such as `db.hosts[0]` or `limits["image/png"]`. */
  readonly path: string;
  /** The parsed values, or `undefined` on the side that lacks the path. */
  readonly before: unknown;
  readonly after: unknown;
}

/**
 * Lists the differences of two parsed documents, either of which can be absent. The list is empty
 * if one is neither an object nor an array.
 */
export function listPathChanges(before: unknown, after: unknown): readonly PathChange[] {
  if (![before, after].every((value) => value === undefined || isCollection(value))) return [];
  return [...compareMembers(before, after, "")];
}

/** Formats the names of nested members as a path. */
export function formatPath(names: readonly string[]): string {
  return names.map(formatStep).join("").replace(/^\./, "");
}

function* compareMembers(before: unknown, after: unknown, parent: string): Generator<PathChange> {
  const [oldMembers, newMembers] = [listMembers(before), listMembers(after)];
  for (const step of new Set([...oldMembers.keys(), ...newMembers.keys()])) {
    const path = parent === "" ? step.replace(/^\./, "") : parent + step;
    const [from, to] = [oldMembers.get(step), newMembers.get(step)];
    const action = from === undefined ? "create" : to === undefined ? "delete" : "update";
    if (isCollection(from) && isCollection(to) && Array.isArray(from) === Array.isArray(to))
      yield* compareMembers(from, to, path);
    else if (from !== to) yield { action, path, before: from, after: to };
  }
}

/** An instance of a class counts as one value. */
function isCollection(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  return Array.isArray(value) || [null, Object.prototype].includes(Object.getPrototypeOf(value));
}

/** Returns the members of an object or an array, by the part that each adds to a path. */
function listMembers(value: unknown): ReadonlyMap<string, unknown> {
  if (Array.isArray(value)) return new Map(value.map((item, at) => [`[${at}]`, item]));
  const members = Object.entries(isCollection(value) ? value : {});
  return new Map(members.map(([name, member]) => [formatStep(name), member]));
}

function formatStep(name: string): string {
  return /^[\w-]+$/.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`;
}
