import { formatDurationMs } from "../../../lib/util/duration.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { PROGRAM_CHECK_TIMEOUT_MS } from "../limits.ts";
import { programOutput } from "./output.ts";
import { repeat } from "./schedule.ts";
import type { CheckDependencies, CheckJob, CheckRunner, Finding } from "./types.ts";

/** Runs a program: 0 is passing, 1 a warning, all else critical. Consul docs, checks: script. */
export function scriptCheck(job: CheckJob, dependencies: CheckDependencies): CheckRunner {
  return repeat(job, dependencies, { slots: dependencies.programSlots, run: (signal) => run(job, dependencies, signal) });
}

async function run({ definition, outputMaxBytes }: CheckJob, { processes }: CheckDependencies, signal: AbortSignal): Promise<Finding> {
  if (processes === undefined) throw new KvorumError("unavailable", "This agent cannot run programs");
  const timeoutMs = definition.timeoutMs > 0 ? definition.timeoutMs : PROGRAM_CHECK_TIMEOUT_MS;
  const { exitCode, output, timedOut } = await processes.run({ command: definition.args, timeoutMs, keepBytes: outputMaxBytes, signal });
  const text = programOutput(output);
  if (timedOut) {
    const late = `Timed out (${formatDurationMs(timeoutMs)}) running check`;
    return { status: "critical", output: text === "" ? late : `${late}\n\n${text}` };
  }
  return { status: statusOf(exitCode), output: text };
}

/** What a program's exit code means; a signal is no code. */
export function statusOf(exitCode: number | undefined): Finding["status"] {
  if (exitCode === 0) return "passing";
  return exitCode === 1 ? "warning" : "critical";
}
