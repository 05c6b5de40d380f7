// Runs a program with the variables of envconsul's prefixes and services.
import { once } from "node:events";
import { ConsumerReporter, type ConsumerStatus } from "../../api/mirror/index.ts";
import { realClock } from "../../lib/platform/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { checkReadable } from "../template/inputs/check-readable.ts";
import { TemplateInputs } from "../template/inputs/inputs.ts";
import type { SharedQueryContext } from "../template/inputs/queries.ts";
import { type Obstacle, toObstacleProblem } from "../template/inputs/rendering.ts";
import type { Versions } from "../template/inputs/versions.ts";
import type { Job } from "../tool-config/session.ts";
import {
  type KeyNaming,
  parseSources,
  readVariables,
  type VariableSource,
} from "./key-variables.ts";
import { SettingsTrial } from "./settings-trial.ts";
import type { SourceContext } from "./source-context.ts";
import type { Variables } from "./variables.ts";

type Reading = { readonly versions: Versions } & (
  | Exclude<Obstacle, { readonly kind: "loading" }>
  | {
      readonly kind: "complete";
      readonly variables: Variables;
      readonly emptySources: readonly VariableSource[];
    }
);

/** Throws `BadRequestError` if the options or the settings are invalid. */
export function prepareKeys(context: SourceContext): Omit<Job, "words"> {
  const { flags, settings, rules, buildEnvironment, rollout, log } = context;
  const sources = parseSources(flags, settings, context.env);
  if (sources.length === 0)
    throw new BadRequestError("Name the settings with -from, or with -prefix as in envconsul");
  const unused = ["cache-file", "lists", "batch", "ready", "service", "trial"].find((name) =>
    flags.has(name),
  );
  if (unused !== undefined) throw new BadRequestError(`The option -${unused} needs -from`);
  const naming: KeyNaming = {
    isSanitized: settings.get("sanitize") === true,
    isUpperCase: settings.get("upcase") === true,
    isHarmless: (name) =>
      flags.strings("allow").includes(name) || !rules.isPassed(name) || name in rules.custom,
  };
  const { minMs: waitMs = 0, maxMs: maxWaitMs } = settings.getWait("wait") ?? {};
  const check: Job["check"] = (client, signal) =>
    checkReadable(
      { client, allowsIncomplete: flags.bool("allow-incomplete") },
      sources.map(({ subject }) => subject),
      (rendering) => void readVariables(sources, naming, rendering),
      signal,
    );
  const run: Job["run"] = async (client, program) => {
    const trialOptions = { program, buildEnvironment, waitMs, maxWaitMs, log };
    let last: Reading | undefined;
    const getStatus = (): ConsumerStatus => {
      const status = trial.getStatus(last?.versions ?? []);
      const problem = last?.kind === "complete" ? undefined : toObstacleProblem(last);
      return { ...status, Problem: problem ?? status.Problem };
    };
    using trial: SettingsTrial = new SettingsTrial({
      ...trialOptions,
      clock: realClock,
      trialMs: 0,
      turns: undefined,
      onConfirmed: () => undefined,
      onStatus: () => reporter?.update(),
    });
    await using reporter = settings.get("once")
      ? undefined
      : new ConsumerReporter(client, { kind: "env", name: rollout.name, getStatus });
    const queries = { client, allowsIncomplete: flags.bool("allow-incomplete") };
    let exitCode: Promise<number> | undefined;
    let logged: readonly string[] = [];
    // The program is stopped when it exits, which ends the loop.
    for await (const reading of watchVariables(sources, naming, queries, program.stopped)) {
      last = reading;
      reporter?.update();
      const notes = listNotes(reading, exitCode !== undefined);
      for (const note of notes) if (!logged.includes(note)) log(note);
      logged = notes;
      if (reading.kind === "failed" && exitCode === undefined) return program.failureExitCode;
      if (reading.kind !== "complete") continue;
      // From here on, the exit code is the program's, so advice about a request would mislead.
      client.stopAdvising();
      const next = { variables: reading.variables, versions: reading.versions };
      if (exitCode === undefined) exitCode = trial.run(next);
      else trial.update(next);
      if (settings.get("once")) break;
    }
    return (await exitCode) ?? program.stopExitCode;
  };
  return { check, run };
}

function listNotes(reading: Reading, isRunning: boolean): readonly string[] {
  if (reading.kind === "complete")
    return reading.emptySources.map(({ subject }) => `Found no variables for ${subject}`);
  return [isRunning ? `Using the last valid settings. ${reading.message}` : reading.message];
}

/** Yields the variables or an obstacle after each change, until the signal aborts. */
async function* watchVariables(
  sources: readonly VariableSource[],
  naming: KeyNaming,
  context: SharedQueryContext,
  signal: AbortSignal,
): AsyncGenerator<Reading> {
  let changed = new AbortController();
  const wakeUp = (): void => changed.abort();
  signal.addEventListener("abort", wakeUp);
  await using inputs = new TemplateInputs(context, { onChange: wakeUp, onVersions: wakeUp });
  const subjects = sources.map(({ subject }) => subject);
  while (!signal.aborted) {
    changed = new AbortController();
    if (!inputs.isLoading) {
      let variables: Variables = new Map();
      let emptySources: readonly VariableSource[] = [];
      const obstacle = inputs.render(subjects, (rendering) => {
        variables = readVariables(sources, naming, rendering);
        emptySources = sources.filter((source) => source.read(rendering).length === 0);
      });
      const { versions } = inputs;
      if (obstacle === undefined) yield { kind: "complete", variables, emptySources, versions };
      else if (obstacle.kind !== "loading") yield { ...obstacle, versions };
    }
    if (!changed.signal.aborted) await once(changed.signal, "abort");
  }
}
