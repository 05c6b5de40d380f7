import { formatCommandOutput } from "../../../lib/platform/index.ts";
import { formatDurationMs } from "../../../lib/util/duration.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { SCRIPT_CHECK_TIMEOUT_MS } from "../limits.ts";
import type { CheckProbe, CheckResult } from "./types.ts";

/** Runs a script check. Exit code 0 is passing, 1 is warning, and anything else is critical. */
export const runScriptCheck: CheckProbe = async (job, { processes }, signal) => {
  const { definition, outputMaxBytes } = job;
  if (processes === undefined)
    throw new KvorumError("unavailable", "Script checks are not supported on this agent");
  const timeoutMs = definition.timeoutMs > 0 ? definition.timeoutMs : SCRIPT_CHECK_TIMEOUT_MS;
  const { exitCode, output, timedOut } = await processes.run({
    command: definition.args,
    timeoutMs,
    keepBytes: outputMaxBytes,
    signal,
  });
  const text = formatCommandOutput(output);
  if (timedOut) {
    const timeoutMessage = `Timed out (${formatDurationMs(timeoutMs)}) running check`;
    return {
      status: "critical",
      output: text === "" ? timeoutMessage : `${timeoutMessage}\n\n${text}`,
    };
  }
  return { status: exitCodeToStatus(exitCode), output: text };
};

/** Maps an exit code to a check status. The code is `undefined` if a signal killed the process. */
export function exitCodeToStatus(exitCode: number | undefined): CheckResult["status"] {
  if (exitCode === 0) return "passing";
  return exitCode === 1 ? "warning" : "critical";
}
