import { parseArgs } from "node:util";
import { getErrorMessage } from "../src/lib/util/errors.ts";
import { ExemptionTotals } from "../test/sim/exemption-totals.ts";
import { type FailedRow, formatRow, planTable, runChain } from "../test/sim/promise-table.ts";
import { replayCommand, runSeed, type SeedRun, WORLD_KINDS } from "../test/sim/run-seed.ts";
import { shrinkRun } from "../test/sim/shrink.ts";
import type { ChainRun } from "../test/sim/world/promises/walk.ts";

const USAGE = `npm run sim -- [OPTIONS]
Runs simulated clusters. A failure prints the command that replays it. Ctrl+C ends the run
after the current seed, with its summary.

  --seed S                 Run one seed
  --first S, --seeds N     Run N seeds from S on (100 from 1)
  --cpu-seconds N          Start no further seed after this much CPU time
  --keep-going             Continue after a failure, and print one line for each
  --shrink                 With --seed, find a smaller run in which the same invariant fails
  --trace                  Print logs, requests and faults
  --with A,B, --without C  Force features on or off; an unknown name lists them
  --only A,B               Run these features and no others
  --exactly A,B            Run these features, choices and faults, and no others
  --servers N, --clients N, --storm-ms MS
  --world ${WORLD_KINDS.join("|")}|promises
  --coverage               Report the share of functions that ran, by directory
  --uncovered DIR,DIR      Report the functions that did not run, by file

With --world promises, it checks every promise against every ordered pair of events, for one --seed:

  --kind A,B               Only in these kinds of cluster; an unknown name lists them
  --events A,B             Only this chain of events; an unknown name lists them
  --promise REGEXP         Only the promises with a matching name
  --rollouts               Only the chains for the promises of rollouts
  --sample                 Only a sample that has every event and kind`;

const COVERED_DIRECTORIES = [
  "src/server",
  "src/agent/discovery",
  "src/workloads/agent/tasks",
  "src/workloads/orchestrator/plan",
  "src/workloads/orchestrator/kubernetes",
];

const { values } = parseArgs({
  options: {
    seed: { type: "string" },
    seeds: { type: "string" },
    first: { type: "string" },
    "cpu-seconds": { type: "string" },
    servers: { type: "string" },
    clients: { type: "string" },
    world: { type: "string", default: "agents" },
    "storm-ms": { type: "string" },
    with: { type: "string" },
    without: { type: "string" },
    only: { type: "string" },
    exactly: { type: "string" },
    kind: { type: "string" },
    events: { type: "string" },
    promise: { type: "string" },
    rollouts: { type: "boolean" },
    sample: { type: "boolean", default: false },
    uncovered: { type: "string" },
    coverage: { type: "boolean", default: false },
    shrink: { type: "boolean", default: false },
    trace: { type: "boolean", default: false },
    "keep-going": { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});

if (values.help) console.log(USAGE);
else if (values.world === "promises") await runTable();
else if (values.shrink) await shrinkSeed();
else if (values.coverage || values.uncovered !== undefined) {
  const { startCoverage } = await import("../test/sim/sandbox/coverage.ts");
  const report = await startCoverage();
  await runAll();
  const uncovered = parseList(values.uncovered);
  console.log(await report(uncovered ?? COVERED_DIRECTORIES, uncovered !== undefined));
} else await runAll();

async function runAll(): Promise<void> {
  const first = readNumber("seed") ?? readNumber("first") ?? 1;
  const maxCpuSeconds = readNumber("cpu-seconds") ?? Number.POSITIVE_INFINITY;
  const defaultCount = Number.isFinite(maxCpuSeconds) ? Number.POSITIVE_INFINITY : 100;
  const count = values.seed === undefined ? (readNumber("seeds") ?? defaultCount) : 1;
  const totals = { seeds: 0, failed: 0, events: 0, virtualMs: 0 };
  const exemptions = new ExemptionTotals();
  let isInterrupted = false;
  process.once("SIGINT", () => (isInterrupted = true));
  while (!isInterrupted && totals.seeds < count && getCpuSeconds() < maxCpuSeconds) {
    const run = describeRun(first + totals.seeds++);
    try {
      const result = await runSeed(run);
      exemptions.add(result);
      totals.events += result.events;
      totals.virtualMs += result.virtualMs;
      if (count === 1) console.log(JSON.stringify(result));
    } catch (error) {
      totals.failed++;
      process.exitCode = 1;
      console.log(formatFailure(run, getErrorMessage(error)));
      if (!values["keep-going"]) break;
    }
  }
  exemptions.print();
  console.log(
    `${totals.seeds} seeds from ${first}, ${totals.failed} failed; ${totals.events} events in ` +
      `${(totals.virtualMs / 1000).toFixed(0)} s of virtual time; ${getCpuSeconds().toFixed(1)} CPU seconds`,
  );
}

async function runTable(): Promise<void> {
  const seed = readNumber("seed") ?? 1;
  const keepsGoing = values["keep-going"];
  const coverage = values.sample ? "sample" : "all";
  const planned = await planTable({
    seed,
    coverage,
    kinds: parseList(values.kind),
    hasOnlyRollouts: values.rollouts,
  });
  const events = parseList(values.events);
  const kinds = [...new Set(planned.map(({ kind }) => kind))];
  const runs: readonly ChainRun[] =
    events === undefined ? planned : kinds.map((kind) => ({ seed, kind, events }));
  const onLine = values.trace ? (line: string) => console.log(line) : undefined;
  const totals = { runs: 0, events: 0, failed: 0 };
  let isInterrupted = false;
  process.once("SIGINT", () => (isInterrupted = true));
  for (const run of runs) {
    if (isInterrupted || (totals.failed > 0 && !keepsGoing)) break;
    const onFailure = (row: FailedRow): void => {
      totals.failed++;
      process.exitCode = 1;
      const text = keepsGoing ? row.text.replace(/\s+/g, " ").slice(0, 360) : row.text;
      console.log(formatRow({ ...row, text }));
    };
    const promises = values.promise ?? run.promises;
    await runChain({ ...run, keepsGoing, promises }, onFailure, onLine);
    totals.runs++;
    totals.events += run.events.length;
    if (runs.length > 1)
      console.error(
        `Chain ${totals.runs} (${run.kind}): ${getCpuSeconds().toFixed(0)} CPU seconds`,
      );
  }
  console.log(
    `${totals.runs} of ${runs.length} chains with ${totals.events} events, ${totals.failed} rows ` +
      `failed; ${getCpuSeconds().toFixed(1)} CPU seconds`,
  );
}

async function shrinkSeed(): Promise<void> {
  const seed = readNumber("seed");
  if (seed === undefined || values.world === "raft")
    throw new Error(`--shrink needs --seed, and another world than "raft"\n${USAGE}`);
  let summary = `seed ${seed} passes, so there is nothing to shrink`;
  for await (const { run, failure } of shrinkRun(describeRun(seed), runSeed)) {
    process.exitCode = 1;
    console.log(`"${failure.rule}" fails in: ${replayCommand(run)}`);
    summary = formatFailure(run, failure.message);
  }
  console.log(summary);
}

function describeRun(seed: number): SeedRun {
  const world = WORLD_KINDS.find((kind) => kind === values.world);
  if (world === undefined) throw new Error(`There is no world "${values.world}"\n${USAGE}`);
  return {
    seed,
    world,
    servers: readNumber("servers"),
    clients: readNumber("clients"),
    stormMs: readNumber("storm-ms"),
    with: parseList(values.with),
    without: parseList(values.without),
    featureNames: parseList(values.only),
    exactly: parseList(values.exactly),
    onLine: values.trace ? (line) => console.log(line) : undefined,
  };
}

function formatFailure(run: SeedRun, message: string): string {
  const text = values["keep-going"]
    ? `${message.replace(/\s+/g, " ").slice(0, 360)};`
    : `${message}\n`;
  return `seed ${run.seed} FAILED ${text} replay: ${replayCommand(run)}`;
}

function getCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

function parseList(text: string | undefined): readonly string[] | undefined {
  return text?.split(",").filter((item) => item !== "");
}

function readNumber(name: keyof typeof values): number | undefined {
  if (values[name] === undefined) return undefined;
  const number = Number(values[name]);
  if (!Number.isSafeInteger(number) || number < 0)
    throw new Error(`--${name} is not a whole number: "${values[name]}"\n${USAGE}`);
  return number;
}
