// The format of the files in `scenarios/`. In a step, `${name}` is a saved value and `${name+1}`
// adds to it. `${ip:h2}`, `${token:worker}` and `${ct:web.1}` (the running container of that task)
// are looked up when the step runs.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { Response } from "../replay/http.ts";
import type { ScenarioFile } from "../replay/suite.ts";

export interface Scenario {
  readonly title: string;
  /** The number of hosts, named h1, h2 and so on. Defaults to 1. */
  readonly hosts?: number;
  /** False leaves the hosts outside any swarm. Otherwise h1 leads a new one. */
  readonly swarm?: boolean;
  readonly managers?: number;
  /** Requires hosts that no other scenario has used or will use. */
  readonly fresh?: boolean;
  /**
   * Files to write to the CLI's working directory, in addition to the files in the directory named
   * after the scenario.
   */
  readonly files?: Readonly<Record<string, string>>;
  /** May be nested. A string is short for `do`, `up` or `event`. */
  readonly steps: readonly (Step | string)[];
}

export interface Step {
  /** `docker ARGS…` or `METHOD PATH`, on h1 unless prefixed with a host as in `h2: `. */
  readonly do?: string;
  /** Runs a command like `do`, but records only whether the `until` condition was met. */
  readonly wait?: string;
  /** Waits until all replicas of this service are running. */
  readonly up?: string;
  /** `kill`, `start`, `restart`, `cut` or `heal`, followed by a host. */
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

  /** All durations are in seconds. `ends` stops a command that would run forever. */
  readonly sleep?: number;
  readonly timeout?: number;
  readonly ends?: number;
  /** Repeats the step until the condition holds, for at most `within`. */
  readonly until?: RegExp | ((result: Result) => unknown);
  readonly within?: number;
  /** Saves the output under a name, or parts of it by JSON path or by regular expression. */
  readonly save?: string | Readonly<Record<string, string | RegExp>>;

  /** Compares only these JSON paths. */
  readonly pick?: string | readonly string[];
  /** Ignores the order of the lines, rows or top-level list (true), or of these JSON fields. */
  readonly sort?: boolean | string | readonly string[];
  /** JSON fields, columns or `Field:` lines whose value is not compared, each with the reason. */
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
