import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const SUITE_DIRECTORY = fileURLToPath(new URL(".", import.meta.url));

/** A scenario file. README.md describes the format. */
export interface Scenario {
  readonly name: string;
  /** True if the scenario must not run concurrently with other scenarios. */
  readonly isExclusive: boolean;
  readonly steps: readonly Step[];
  readonly cleanup: readonly string[];
  readonly files: ReadonlyMap<string, string>;
}

export interface Step {
  readonly line: number;
  readonly kind: "succeeds" | "fails" | "eventually" | "prepares";
  readonly needsContainers: boolean;
  readonly command: string;
  readonly expected: readonly string[];
}

const STEP_KINDS: Readonly<Record<string, Step["kind"]>> = {
  $: "succeeds",
  "!": "fails",
  "~": "eventually",
  ">": "prepares",
};

/**
 * The directory that contains a scenario. Scenarios in the `kvorum` directory are specific to
 * Kvorum and fail on upstream Kubernetes.
 */
type ScenarioGroup = "scenarios" | "kvorum";

export function listScenarioNames(group: ScenarioGroup = "scenarios"): readonly string[] {
  return readdirSync(join(SUITE_DIRECTORY, group)).map((file) => file.replace(/\.txt$/, ""));
}

export function readScenario(name: string, group: ScenarioGroup = "scenarios"): Scenario {
  const text = readFileSync(join(SUITE_DIRECTORY, group, `${name}.txt`), "utf8");
  const [script = "", ...parts] = text.split(/^=== (.+)\n/m);
  const files = new Map<string, string>();
  for (let at = 0; at < parts.length; at += 2) files.set(parts[at] ?? "", parts[at + 1] ?? "");
  const steps: (Step & { readonly expected: string[] })[] = [];
  const cleanup: string[] = [];
  const lines = script.split("\n");
  for (const [at, line] of lines.entries()) {
    const [, mark = "", flag, command = ""] = /^(\S)(c?) (.+)/.exec(line) ?? [];
    const kind = STEP_KINDS[mark];
    if (kind !== undefined)
      steps.push({ line: at + 1, kind, needsContainers: flag === "c", command, expected: [] });
    else if (line.startsWith("  ")) steps.at(-1)?.expected.push(line.trim());
    else if (line.startsWith("finally ")) cleanup.push(line.slice("finally ".length));
    else if (!/^(#.*|alone|)$/.test(line)) throw new Error(`${name}:${at + 1} is not a step`);
  }
  return { name, isExclusive: lines.includes("alone"), steps, cleanup, files };
}

/**
 * Compares a command's output with the step's expected lines. Returns a description of the first
 * mismatch, or `undefined` if there is none.
 */
export function findMismatch({ expected }: Step, output: string): string | undefined {
  const lines = output.split("\n").map((line) => line.trim().replace(/\s+/g, " "));
  let next = 0;
  for (const entry of expected) {
    const glob = entry.replace(/^not: /, "");
    const source = glob.replace(/[\\^$.+?()[\]{}|]/g, "\\$&").replaceAll("*", ".*");
    const pattern = new RegExp(`^${source}$`);
    if (glob === entry) {
      next = lines.findIndex((line, at) => at >= next && pattern.test(line)) + 1;
      if (next === 0) return `missing: ${glob}`;
    } else if (lines.some((line) => pattern.test(line))) return `unwanted: ${glob}`;
  }
  return undefined;
}
