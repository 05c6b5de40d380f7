// Counts the cases that each conditional invariant examines, and the results that exemptions
// excuse. One world runs at a time.

interface Tally {
  readonly requires: readonly string[];
  readonly excludes: readonly string[];
  cases: number;
}

const tallies = new Map<string, Tally>();
const exemptions = new Map<string, number>();

/**
 * Declares an invariant that should find cases in seeds with all choices of `requires` and none of
 * `excludes`. Returns the function that counts them, which belongs after the invariant's exemptions.
 */
export function defineCases(
  name: string,
  requires: readonly string[],
  excludes: readonly string[] = [],
): (cases?: number) => void {
  const tally = { requires, excludes, cases: 0 };
  tallies.set(name, tally);
  return (cases = 1) => {
    tally.cases += cases;
  };
}

/** Declares an exemption. Returns the function that counts a result which would otherwise fail. */
export function defineExemption(name: string): () => void {
  exemptions.set(name, 0);
  return () => void exemptions.set(name, (exemptions.get(name) ?? 0) + 1);
}

export function readExemptions(): Readonly<Record<string, number>> {
  return Object.fromEntries(exemptions);
}

export function resetCases(): void {
  for (const name of exemptions.keys()) exemptions.set(name, 0);
  for (const tally of tallies.values()) tally.cases = 0;
}

export function listInvariants(): readonly string[] {
  return [...tallies.keys()];
}

/** Returns the number of cases so far, for each invariant that the choices should exercise. */
export function readCases(chosen: ReadonlySet<string>): Readonly<Record<string, number>> {
  const isChosen = (name: string): boolean => chosen.has(name);
  const expected = [...tallies].filter(
    ([, { requires, excludes }]) => requires.every(isChosen) && !excludes.some(isChosen),
  );
  return Object.fromEntries(expected.map(([name, { cases }]) => [name, cases]));
}
