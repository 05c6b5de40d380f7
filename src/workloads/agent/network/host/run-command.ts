import type { ProcessRunner } from "../../../../lib/platform/index.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";

/**
 * Timeout for a network command such as `ip` or `iptables`. Applying 10,000 entries takes under a
 * second, but the command may also wait for a lock.
 */
const NETWORK_COMMAND_TIMEOUT_MS = 30_000;
/** Maximum output size of a network command. Listing a full conntrack table prints about 50 MB. */
const NETWORK_COMMAND_MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

/** Number of leading command arguments to include in an error message. */
const QUOTED_WORDS = 5;

/**
 * Runs a tool with `lines` as its input and returns its standard output. Tools print warnings to
 * standard error even when they succeed, so that stream is used only for error messages. Rejects
 * with code `unavailable` if the tool is missing, fails, times out or prints too much.
 */
export async function runNetworkCommand(
  processes: ProcessRunner,
  command: readonly string[],
  lines: readonly string[] = [],
): Promise<string> {
  const { exitCode, output, stderr, timedOut } = await processes.run({
    command,
    privileged: true,
    timeoutMs: NETWORK_COMMAND_TIMEOUT_MS,
    keepBytes: NETWORK_COMMAND_MAX_OUTPUT_BYTES,
    separateStderr: true,
    ...(lines.length === 0 ? {} : { stdin: Buffer.from(`${lines.join("\n")}\n`) }),
  });
  const fail = (reason: string): never => {
    throw new KvorumError("unavailable", `${command.slice(0, QUOTED_WORDS).join(" ")}: ${reason}`);
  };
  if (timedOut) fail("timed out");
  if (exitCode !== 0)
    fail(
      stderr?.retained.toString("utf8").trim().split("\n", 3).join("; ") ||
        `exit status ${exitCode ?? "unknown"}`,
    );
  if (output.totalBytes > output.retained.length)
    fail(`printed more than ${NETWORK_COMMAND_MAX_OUTPUT_BYTES} bytes`);
  return output.retained.toString("utf8");
}

/** Turns a tool's failure into empty output, for commands whose target may not exist. */
export function ignoreCommandFailure(error: unknown): "" {
  if (!(error instanceof KvorumError)) throw error;
  return "";
}
