// Defines the format of the test scenarios in `scenarios/`. Steps may contain placeholders.
// `${name}` expands to a value saved by an earlier step, and `${name+1}` to that value plus one.
// `${ip:h2}` expands to a host's address, `${token:worker}` to a join token, and `${ct:web.1}` to
// the ID of a task's running container.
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
   * Additional files to create in the CLI's working directory. Files in the directory that is named
   * after the scenario are always copied there.
   */
  readonly files?: Readonly<Record<string, string>>;
  /**
   * The scenario's steps, which may be grouped in nested lists. A step may be a string: a command,
   * `up SERVICE`, or a host event such as `kill h2`.
   */
  readonly steps: readonly (Step | string)[];
}

export interface Step {
  /**
   * The Docker command (`docker ARGS…`) or API request (`METHOD PATH`) to run. It runs on host h1
   * unless it is prefixed with another host, as in `h2: docker ps`.
   */
  readonly do?: string;
  /**
   * A command to repeat until the `until` condition holds. Its output is not compared with the
   * recording.
   */
  readonly wait?: string;
  /** Waits until all replicas of this service are running. */
  readonly up?: string;
  /**
   * A host failure or recovery to inject, such as `kill h2`. The actions are `kill`, `start`,
   * `restart`, `cut` (disconnect the network) and `heal` (reconnect it).
   */
  readonly event?: string;
  /**
   * If `bg` is set, the command runs in the background and `bg` is its name. A later step sets
   * `end` to that name to wait for the result.
   */
  readonly bg?: string;
  readonly end?: string;
  /** A comment that documents the step. The runner ignores it. */
  readonly note?: string;

  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly stdin?: string;
  readonly env?: Readonly<Record<string, string>>;

  /**
   * These durations are in seconds. `ends` sets when to kill a command that never exits by itself.
   */
  readonly sleep?: number;
  readonly timeout?: number;
  readonly ends?: number;
  /** Repeats the step until the condition holds, for at most `within` seconds. */
  readonly until?: RegExp | ((result: Result) => unknown);
  readonly within?: number;
  /**
   * Saves output in variables for later steps. A string names one variable that receives the whole
   * output. An object maps each variable name to a JSON path or regular expression.
   */
  readonly save?: string | Readonly<Record<string, string | RegExp>>;

  /** Compares only these JSON paths. */
  readonly pick?: string | readonly string[];
  /**
   * If true, the order of the output's lines, rows or top-level items is ignored. If set to JSON
   * field names, the order of the lists in those fields is ignored.
   */
  readonly sort?: boolean | string | readonly string[];
  /**
   * Values to exclude from the comparison. Each key names a JSON field, table column or output line
   * label, and its value explains the exclusion.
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
