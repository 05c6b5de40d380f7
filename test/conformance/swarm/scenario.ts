// Defines the format of the files in `scenarios/`. In a step, `${name}` expands to a saved value
// and `${name+1}` to that value plus one. `${ip:h2}`, `${token:worker}` and `${ct:web.1}` (the
// running container of task web.1) are looked up when the step runs.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { Response } from "../replay/http.ts";
import type { ScenarioFile } from "../replay/suite.ts";

export interface Scenario {
  readonly title: string;
  /** The number of hosts, named h1, h2 and so on. Defaults to 1. */
  readonly hosts?: number;
  /**
   * If false, the hosts are not part of a swarm. By default, a new swarm is created with h1 as its
   * leader.
   */
  readonly swarm?: boolean;
  readonly managers?: number;
  /** If true, the scenario needs dedicated hosts that no other scenario uses before or after it. */
  readonly fresh?: boolean;
  /**
   * Files to write to the CLI's working directory, in addition to the files in the directory named
   * after the scenario.
   */
  readonly files?: Readonly<Record<string, string>>;
  /**
   * The scenario's steps. Lists may be nested, and a string is shorthand for a `do`, `up` or
   * `event` step.
   */
  readonly steps: readonly (Step | string)[];
}

export interface Step {
  /**
   * The command to run, as `docker ARGS…` or `METHOD PATH`. It runs on h1 unless it has a host
   * prefix such as `h2: `.
   */
  readonly do?: string;
  /** Runs a command like `do`, but records only whether the `until` condition was met. */
  readonly wait?: string;
  /** Waits until all replicas of this service are running. */
  readonly up?: string;
  /** A host event: `kill`, `start`, `restart`, `cut` or `heal`, followed by the host's name. */
  readonly event?: string;
  /** `bg` starts the command under a name, and a later step's `end` records its result. */
  readonly bg?: string;
  readonly end?: string;
  /** Explains the step to the reader. */
  readonly note?: string;

  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly stdin?: string;
  readonly env?: Readonly<Record<string, string>>;

  /**
   * All durations are in seconds. `ends` is the time after which a command that never exits is
   * stopped.
   */
  readonly sleep?: number;
  readonly timeout?: number;
  readonly ends?: number;
  /** Repeats the step until the condition holds, for at most `within` seconds. */
  readonly until?: RegExp | ((result: Result) => unknown);
  readonly within?: number;
  /**
   * A string saves the whole output under that name. A map saves parts of the output, each selected
   * by a JSON path or regular expression.
   */
  readonly save?: string | Readonly<Record<string, string | RegExp>>;

  /** Compares only these JSON paths. */
  readonly pick?: string | readonly string[];
  /** Ignores the order of the lines, rows or top-level list (true), or of these JSON fields. */
  readonly sort?: boolean | string | readonly string[];
  /**
   * Maps each JSON field, column or `Field:` line that is excluded from the comparison to the
   * reason for excluding it.
   */
  readonly mask?: Readonly<Record<string, string>>;
}

export interface CommandResult {
  readonly exit: number | string | null;
  readonly out: string;
  readonly err: string;
}

export interface ApiResult extends Response {
  readonly text: string;
  readonly json: unknown;
}

export type Result = CommandResult | ApiResult;

export function listSteps(scenario: Scenario): Step[] {
  const steps = (scenario.steps as unknown[]).flat(Number.POSITIVE_INFINITY).filter(Boolean) as (
    | Step
    | string
  )[];
  return steps.map((step) => {
    if (typeof step !== "string") return step;
    if (/^(kill|cut|heal|start|restart) h\d+$/.test(step)) return { event: step };
    return step.startsWith("up ") ? { up: step.slice("up ".length) } : { do: step };
  });
}

/** Returns the contents of the scenario's files by relative path. */
export function listFiles({ path, definition }: ScenarioFile<Scenario>): Record<string, string> {
  const directory = path.replace(/\.mjs$/, "");
  const entries = existsSync(directory)
    ? readdirSync(directory, { recursive: true, withFileTypes: true })
    : [];
  const paths = entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
  return {
    ...Object.fromEntries(
      paths.map((file) => [relative(directory, file), readFileSync(file, "utf8")]),
    ),
    ...definition.files,
  };
}
