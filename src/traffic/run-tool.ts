import { KvorumError } from "../base/errors.ts";
import type { Processes } from "../platform/index.ts";
import { maxRuleOutputBytes, RULES_MS } from "./limits.ts";

export interface ToolOptions {
  /** Standard input. */
  readonly lines?: readonly string[];
  readonly keepBytes?: number;
}

/** Runs a program such as `iptables` and returns its output. Rejects with `unavailable` and the first line of that output when it fails. */
export async function runTool(
  processes: Processes,
  command: readonly string[],
  { lines = [], keepBytes = maxRuleOutputBytes }: ToolOptions = {},
): Promise<string> {
  const stdin = lines.length === 0 ? {} : { stdin: Buffer.from(`${lines.join("\n")}\n`) };
  const { exitCode, output, timedOut } = await processes.run({ command, privileged: true, timeoutMs: RULES_MS, keepBytes, ...stdin });
  const text = output.kept.toString("utf8");
  if (exitCode === 0) return text;
  throw new KvorumError("unavailable", `${command[0]}: ${timedOut ? "it took too long" : text.trim().split("\n")[0]}`);
}

/** For a command that fails when the thing it lists or removes does not exist. */
export function ignoreFailure(error: unknown): "" {
  if (!(error instanceof KvorumError)) throw error;
  return "";
}
