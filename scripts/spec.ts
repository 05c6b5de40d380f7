import { parseArgs } from "node:util";
import { checkDirectedRuns } from "../test/spec/directed-runs.ts";
import { runSpecification, Specification } from "../test/spec/quint.ts";
import { findViolation, recordTrace } from "../test/spec/validate.ts";
import { formatStep } from "../test/spec/values.ts";

const USAGE = `npm run spec -- [OPTIONS]
Checks the directed runs of spec/raft.qnt, and validates traces of the Raft core against it.
A failure prints how to replay it.

  --seed S               Only validate one seed
  --first S, --seeds N   Validate N seeds from S on (20 from 1)
  --trace                Print the steps of each trace
  --runs N               Instead, check the invariants in N random runs of the specification`;

const { values } = parseArgs({
  options: {
    seed: { type: "string" },
    first: { type: "string", default: "1" },
    seeds: { type: "string", default: "20" },
    runs: { type: "string" },
    trace: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});

if (values.help) console.log(USAGE);
else if (values.runs === undefined) {
  if (values.seed === undefined) checkRules();
  validateTraces();
} else {
  const { ok, output } = runSpecification(values.seed ?? values.first, parseCount(values.runs));
  console.log(output);
  if (!ok) process.exitCode = 1;
}

function checkRules(): void {
  const { count, faults } = checkDirectedRuns();
  for (const fault of faults) console.log(fault);
  console.log(`Directed runs: ${count} checked, ${faults.length} faults`);
  if (faults.length > 0) process.exitCode = 1;
}

function validateTraces(): void {
  const first = parseCount(values.seed ?? values.first);
  const count = values.seed === undefined ? parseCount(values.seeds) : 1;
  const specification = new Specification("traces.qnt");
  let rejected = 0;
  for (let seed = first; seed < first + count; seed++) {
    const trace = recordTrace(seed);
    if (values.trace)
      for (const [at, step] of trace.steps.entries()) console.log(at + 1, formatStep(step));
    const violation = findViolation(specification, trace);
    if (violation === undefined) continue;
    rejected++;
    console.log(`${violation}\n`);
  }
  console.log(`Traces from seed ${first}: ${count - rejected} accepted, ${rejected} rejected`);
  if (rejected > 0) process.exitCode = 1;
}

function parseCount(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  console.error(`"${text}" is not a positive integer.\n\n${USAGE}`);
  process.exit(2);
}
