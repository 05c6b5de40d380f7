// Replaces `node:test` in the bundle, because Node 20 cannot run a test twice in one process.
import { mock } from "node:test";

type Body = (context: typeof CONTEXT) => unknown;
type Declaration = [name: string, body: Body] | [name: string, options: object, body: Body];

interface Entry {
  readonly name: string;
  readonly isSuite: boolean;
  readonly body: Body;
}

class Suite {
  readonly entries: Entry[] = [];
  readonly before: Body[] = [];
  readonly after: Body[] = [];
  readonly beforeEach: Body[] = [];
  readonly afterEach: Body[] = [];
}

/** A test, or a suite whose tests share a fixture and therefore run together. */
export interface TestCase {
  readonly name: string;
  /** The position of the entry at each level of nesting. */
  readonly path: readonly number[];
}

const root = new Suite();
let current = root;

export const describe = (...args: Declaration): void => addEntry(args, true);
export const it = (...args: Declaration): void => addEntry(args, false);
export const before = (hook: Body): void => void current.before.push(hook);
export const after = (hook: Body): void => void current.after.push(hook);
export const beforeEach = (hook: Body): void => void current.beforeEach.push(hook);
export const afterEach = (hook: Body): void => void current.afterEach.push(hook);
export { mock };

const CONTEXT: object = {
  after,
  mock,
  signal: new AbortController().signal,
  diagnostic: (): void => undefined,
};

function addEntry(args: Declaration, isSuite: boolean): void {
  current.entries.push({ name: args[0], isSuite, body: args.length === 2 ? args[1] : args[2] });
}

/** Evaluates the body of a `describe` again, so that no state remains from an earlier run. */
async function openSuite({ body }: Entry): Promise<Suite> {
  const suite = new Suite();
  current = suite;
  await body(CONTEXT);
  return suite;
}

export async function listTests(suite = root): Promise<TestCase[]> {
  const tests: TestCase[] = [];
  for (const [at, entry] of suite.entries.entries()) {
    const inner = entry.isSuite ? await openSuite(entry) : undefined;
    if (inner === undefined || inner.before.length > 0) {
      tests.push({ name: entry.name, path: [at] });
      continue;
    }
    for (const { name, path } of await listTests(inner))
      tests.push({ name: `${entry.name} ${name}`, path: [at, ...path] });
  }
  return tests;
}

/** Runs the tests at or below a path with their hooks, and rejects at the first failure. */
export async function runTests(
  path: readonly number[],
  suite = root,
  ancestors: readonly Suite[] = [],
): Promise<void> {
  const [position, ...rest] = path;
  const suites = [...ancestors, suite];
  try {
    await runAll(suite.before.splice(0));
    for (const [at, entry] of suite.entries.entries()) {
      if (position !== undefined && position !== at) continue;
      if (entry.isSuite) await runTests(rest, await openSuite(entry), suites);
      else await runTest(entry, suites);
    }
  } finally {
    // Top-level fixtures last as long as the process.
    if (suite !== root) await runAll(suite.after);
  }
}

async function runTest({ body }: Entry, suites: readonly Suite[]): Promise<void> {
  const own = new Suite();
  current = own;
  try {
    await runAll([...suites.flatMap((suite) => suite.beforeEach), body]);
  } finally {
    await runAll([...suites.toReversed().flatMap((suite) => suite.afterEach), ...own.after]);
    mock.reset();
  }
}

async function runAll(bodies: readonly Body[]): Promise<void> {
  for (const body of bodies) await body(CONTEXT);
}
