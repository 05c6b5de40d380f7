// Plants small bugs, one at a time, and prints those that no test catches. See test/README.md.
//
//   npm run mutate [-- [--sample N|all] [--per-area] [--seed TEXT] [--max-test-ms N] [TARGET …]]
//
// A target is an area, a source file, FILE:LINE, or the ID of a mutant. `--since COMMIT` keeps only
// the files that have changed since that commit.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { AREAS, type Area, findArea } from "./mutate/areas.ts";
import { writeBundle } from "./mutate/bundle.ts";
import { drawSample, findMutants, type Mutant } from "./mutate/mutants.ts";
import { MutantRunner } from "./mutate/runner.ts";

const ROOT = dirname(import.meta.dirname);
const MAX_EXCERPT_LENGTH = 100;

const { values: options, positionals } = parseArgs({
  options: {
    sample: { type: "string", default: "300" },
    since: { type: "string" },
    "per-area": { type: "boolean" },
    seed: { type: "string", default: String(Date.now() % 1_000_000_000) },
    "max-test-ms": { type: "string", default: "Infinity" },
  },
  allowPositionals: true,
});
const size = options.sample === "all" ? Number.POSITIVE_INFINITY : Number(options.sample);
const maxTestMs = Number(options["max-test-ms"]);
if (!(size >= 1 && maxTestMs > 0)) fail("--sample and --max-test-ms take a positive number");

const areaNames = AREAS.map(({ name }) => name);
const sourceFiles = findFiles("src", [""], ".ts");
const areas = AREAS.map((area) => ({ ...area, mutants: findAreaMutants(area) }));
const targeted = (positionals.length > 0 ? positionals : areaNames).flatMap(findTarget);
const candidates = new Set(
  options.since === undefined ? targeted : selectChanged(targeted, options.since),
);
const pools = options["per-area"]
  ? areas.map(({ mutants }) => mutants.filter((mutant) => candidates.has(mutant)))
  : [[...candidates]];
const sample = new Set(pools.flatMap((pool) => drawSample(pool, size, options.seed)));
console.log(`Testing ${sample.size} of ${candidates.size} mutants, with --seed ${options.seed}`);

const directory = mkdtempSync(join(tmpdir(), "kvorum-mutate-"));
process.on("exit", () => rmSync(directory, { recursive: true, force: true }));
process.on("SIGINT", () => process.exit(130));
symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));

let totalKilled = 0;
for (const area of areas) totalKilled += await testArea(area, area.mutants);
printScore("total", totalKilled, sample.size);

/** Tests the sampled mutants of an area, and returns how many were killed. */
async function testArea(area: Area, all: readonly Mutant[]): Promise<number> {
  const sampled = all.filter((mutant) => sample.has(mutant));
  if (sampled.length === 0) return 0;
  // Switches slow the code down, but those near a mutant count the steps of an endless loop.
  const sampledFiles = new Set(sampled.map(({ file }) => file));
  const mutants = all.filter(({ file }) => sampledFiles.has(file));
  const outfile = join(directory, `${area.name}.mjs`);
  const tests = findFiles("test/unit", area.tests, ".test.ts");
  await writeBundle({ root: ROOT, tests, mutants, outfile });
  using runner = new MutantRunner(outfile);
  await runner.measureTests();

  let killed = 0;
  for (const mutant of sampled) {
    const verdict = await runner.judge(mutants.indexOf(mutant), maxTestMs);
    const change = `${formatExcerpt(mutant.original)}  →  ${formatExcerpt(mutant.replacement)}`;
    if (verdict === "killed") killed++;
    else console.log(`${verdict} ${mutant.id}  ${change}`);
  }
  printScore(area.name, killed, sampled.length);
  return killed;
}

function findAreaMutants(area: Area): Mutant[] {
  const files = sourceFiles.filter((file) => findArea(file) === area);
  return files.flatMap((file) => findMutants(file, readFileSync(join(ROOT, file), "utf8")));
}

function findTarget(target: string): Mutant[] {
  const found = areas.flatMap(({ name, mutants }) =>
    mutants.filter(({ id }) => name === target || `${id}:`.startsWith(`${target}:`)),
  );
  if (found.length === 0) fail(`No mutant in "${target}". The areas are ${areaNames.join(", ")}`);
  return found;
}

/** Returns the mutants in changed files, and prints the changed files that no area covers. */
function selectChanged(mutants: readonly Mutant[], commit: string): Mutant[] {
  const args = ["diff", "--name-only", "--diff-filter=d", commit, "--", "src/*.ts"];
  const changed = new Set(execFileSync("git", args, { cwd: ROOT, encoding: "utf8" }).match(/.+/g));
  for (const file of changed) if (findArea(file) === undefined) console.log(`In no area: ${file}`);
  const selected = mutants.filter(({ file }) => changed.has(file));
  if (selected.length === 0) fail(`No file with mutants has changed since ${commit}`);
  return selected;
}

function findFiles(base: string, prefixes: readonly string[], suffix: string): string[] {
  const paths = readdirSync(join(ROOT, base), { recursive: true, encoding: "utf8" }).sort();
  return prefixes.flatMap((prefix) => {
    const found = paths.filter((path) => path.startsWith(prefix) && path.endsWith(suffix));
    if (found.length === 0) fail(`No file matches ${base}/${prefix}. Edit scripts/mutate/areas.ts`);
    return found.map((path) => `${base}/${path}`);
  });
}

function formatExcerpt(code: string): string {
  const line = code.replace(/\s+/g, " ");
  return line.length > MAX_EXCERPT_LENGTH ? `${line.slice(0, MAX_EXCERPT_LENGTH)}…` : line;
}

function printScore(name: string, killed: number, count: number): void {
  console.log(`${name}: killed ${killed} of ${count} (${((100 * killed) / count).toFixed(1)}%)`);
}

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}
