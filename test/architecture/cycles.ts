/** Returns each import cycle (strongly connected component) as a sorted list of files. */
export function findCycles(
  imports: ReadonlyMap<string, readonly string[]>,
): readonly (readonly string[])[] {
  const reached = new Map(
    listFilesThatReachCycles(imports).map((file) => [file, getTransitiveImports(file, imports)]),
  );
  const cycles = new Map<string, readonly string[]>();
  for (const [file, reachable] of reached) {
    if (!reachable.has(file)) continue;
    const cycle = [...reachable].filter((other) => reached.get(other)?.has(file)).sort();
    cycles.set(cycle.join(" "), cycle);
  }
  return [...cycles.values()];
}

/** Repeatedly removes the files that import no remaining file, and returns the rest. */
function listFilesThatReachCycles(imports: ReadonlyMap<string, readonly string[]>): string[] {
  const remaining = new Map(imports);
  let previousSize: number;
  do {
    previousSize = remaining.size;
    for (const [file, imported] of remaining) {
      if (!imported.some((other) => remaining.has(other))) remaining.delete(file);
    }
  } while (remaining.size < previousSize);
  return [...remaining.keys()];
}

/**
 * Returns the transitive imports of a file. The result includes the file itself only if the file is
 * part of an import cycle.
 */
function getTransitiveImports(
  file: string,
  imports: ReadonlyMap<string, readonly string[]>,
): ReadonlySet<string> {
  const found = new Set<string>();
  const next = [file];
  for (let here = next.pop(); here !== undefined; here = next.pop()) {
    for (const other of imports.get(here) ?? []) {
      if (found.has(other)) continue;
      found.add(other);
      next.push(other);
    }
  }
  return found;
}
