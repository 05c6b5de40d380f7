import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { compare, type Mismatch } from "./compare.ts";
import type { JsonObject } from "./json.ts";
import { assignSymbols, Bindings } from "./symbols.ts";

/**
 * The test mode. `replay` compares Kvorum's responses with the recordings. `verify` compares the
 * responses of real Consul or Swarm with the recordings, to check the tests themselves. `record`
 * overwrites the recordings with the responses of real Consul or Swarm.
 */
export const MODE = process.env["KVORUM_CONFORMANCE"] ?? "replay";
assert(
  ["replay", "verify", "record"].includes(MODE),
  "KVORUM_CONFORMANCE must be replay, verify or record",
);

/**
 * The factor by which scenario timeouts and maximum response times are multiplied, to allow for a
 * busy machine.
 */
export const TIME_SLACK = 3;

const ROOT = dirname(import.meta.dirname);
const MAX_MISMATCHES_SHOWN = 12;
const MAX_VALUE_LENGTH_SHOWN = 400;

export type SuiteName = "consul" | "swarm";

export interface ScenarioFile<Definition> {
  readonly suite: SuiteName;
  /**
   * The scenario's ID, `AREA/NAME`. It is the file's path under `scenarios/` and `recordings/`,
   * without the extension.
   */
  readonly id: string;
  readonly path: string;
  readonly source: string;
  readonly definition: Definition;
}

/** The normalized result of one step. */
export interface StepResult {
  readonly label: string;
  readonly observation: JsonObject;
}

export interface ScenarioResult {
  readonly steps: readonly StepResult[];
  readonly baseIndex: number;
  /** Name and version of the program that ran the scenario. */
  readonly version: string;
}

interface Recording {
  readonly steps: readonly ({ readonly step: string } & JsonObject)[];
}

interface KnownDifference {
  readonly reason: string;
  /**
   * Maps each scenario ID (`SUITE/AREA/NAME`) to the 1-based numbers of the steps that differ from
   * the recording.
   */
  readonly steps: Readonly<Record<string, readonly number[]>>;
  /**
   * True if the difference depends on timing, so that the steps may sometimes match the recording.
   */
  readonly intermittent?: boolean;
}

/**
 * Thrown when a step uses a variable that is not set, because the earlier step that saves the
 * variable failed.
 */
export class MissingVariableError extends Error {
  constructor(name: string) {
    super(`not sent: no earlier step captured "${name}"`);
  }
}

export async function loadScenarios<Definition>(
  suite: SuiteName,
): Promise<ScenarioFile<Definition>[]> {
  const directory = join(ROOT, suite, "scenarios");
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((name) =>
    name.endsWith(".mjs"),
  );
  return Promise.all(
    names.sort().map(async (name) => {
      const path = join(directory, name);
      const definition: Definition = (await import(pathToFileURL(path).href)).default;
      return {
        suite,
        id: name.replace(/\.mjs$/, ""),
        path,
        source: readFileSync(path, "utf8"),
        definition,
      };
    }),
  );
}

/**
 * Asserts that the results match the recorded responses. Steps listed in known-differences.json are
 * expected to differ.
 */
export function assertMatchesRecording(
  scenario: ScenarioFile<unknown>,
  result: ScenarioResult,
): void {
  const file = join(ROOT, scenario.suite, "recordings", `${scenario.id}.json`);
  if (MODE === "record") return writeRecording(file, result);

  const recording: Recording = JSON.parse(readFileSync(file, "utf8"));
  assert.deepEqual(
    result.steps.map(({ label }) => label),
    recording.steps.map(({ step }) => step),
    "the scenario has changed since it was recorded",
  );
  const bindings = new Bindings(result.baseIndex);
  const problems = recording.steps.flatMap(({ step, ...expected }, at) => {
    const mismatches = compare(expected, result.steps[at]?.observation, bindings);
    const known = findKnownDifference(`${scenario.suite}/${scenario.id}`, at + 1);
    const heading = `step ${at + 1}: ${step}`;
    if (known === undefined)
      return mismatches.length === 0 ? [] : [`${heading}\n${formatMismatches(mismatches)}`];
    return mismatches.length > 0 || known.intermittent
      ? []
      : [`${heading}\n  matches now; remove it from known-differences.json`];
  });
  if (problems.length > 0)
    throw new Error(
      `${scenario.id} differs from the recording (- recorded, + actual)\n${problems.join("\n")}`,
    );
}

const KNOWN_DIFFERENCES: readonly KnownDifference[] = JSON.parse(
  readFileSync(join(ROOT, "known-differences.json"), "utf8"),
);

function findKnownDifference(scenario: string, step: number): KnownDifference | undefined {
  return MODE === "replay"
    ? KNOWN_DIFFERENCES.find(({ steps }) => steps[scenario]?.includes(step))
    : undefined;
}

function writeRecording(file: string, { steps, baseIndex, version }: ScenarioResult): void {
  const failed = steps.filter(
    ({ observation }) => "error" in observation || observation["reached"] === false,
  );
  assert.deepEqual(failed, [], "a scenario with failed steps cannot be recorded");
  const recorded = assignSymbols(
    steps.map(({ label, observation }) => ({ step: label, ...observation })),
    baseIndex,
  );
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify({ recordedOn: version, steps: recorded }, null, 1)}\n`);
}

function formatMismatches(mismatches: readonly Mismatch[]): string {
  const show = (value: unknown): string =>
    (JSON.stringify(value) ?? "(absent)").slice(0, MAX_VALUE_LENGTH_SHOWN);
  const lines = mismatches
    .slice(0, MAX_MISMATCHES_SHOWN)
    .map(
      ({ path, expected, actual }) => `  ${path}\n    - ${show(expected)}\n    + ${show(actual)}`,
    );
  if (mismatches.length > lines.length)
    lines.push(`  and ${mismatches.length - lines.length} more`);
  return lines.join("\n");
}
