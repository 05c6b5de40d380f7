import { createChildAbortController } from "../../lib/util/async/abort.ts";
import { CancelledError, KvorumError } from "../../lib/util/errors.ts";
import { parseUnmappedIp } from "../../lib/util/net/ip.ts";
import type { LookupContext } from "./context.ts";

/** Enough for several thousand addresses. */
const MAX_OUTPUT_BYTES = 64 * 1024;
const MAX_LOGGED_STDERR_LENGTH = 500;

/** Runs a command that prints IP addresses, with optional ports, separated by white space. */
export async function listPrintedAddresses(
  command: readonly string[],
  context: LookupContext,
): Promise<readonly string[]> {
  const printed = (await runCommand(command, {}, context)).match(/\S+/g) ?? [];
  const words = printed.map(removeQuotesAndZone);
  // A program that prints something else may be printing a secret, so do not quote or resolve it.
  const invalid = words.findIndex((word) => !isIpAddress(word));
  if (invalid >= 0)
    throw new KvorumError("unavailable", `Word ${invalid + 1} of the output is not an IP address`);
  return words;
}

/** Removes the quotes that jq prints, and an IPv6 zone, which gossip addresses do not have. */
function removeQuotesAndZone(word: string): string {
  return word.replace(/^"(.*)"$/, "$1").replace(/^(\[?[\da-f]*:[\da-f:.]*)%[^\]]+/i, "$1");
}

function isIpAddress(word: string): boolean {
  const [, ipv6, ipv4] = /^(?:\[(.+)\]|([\d.]+))(?::\d{1,5})?$/.exec(word) ?? [];
  return parseUnmappedIp(ipv6 ?? ipv4 ?? word) !== undefined;
}

/**
 * Runs a program without a shell, and returns its standard output. Stops it and its descendants
 * when it prints too much or the signal aborts. Rejects unless it exits with 0.
 */
export async function runCommand(
  command: readonly string[],
  env: Readonly<Record<string, string>>,
  { processes, signal }: LookupContext,
): Promise<string> {
  using stop = createChildAbortController(signal);
  let printedBytes = 0;
  const { exitCode, output, stderr } = await processes.run({
    command,
    env,
    timeoutMs: undefined,
    signal: stop.signal,
    keepBytes: MAX_OUTPUT_BYTES,
    separateStderr: true,
    onOutput: (chunk) => {
      printedBytes += chunk.length;
      if (printedBytes > MAX_OUTPUT_BYTES) stop.abort();
      return undefined;
    },
  });
  if (signal.aborted) throw new CancelledError();
  const [program] = command;
  if (printedBytes > MAX_OUTPUT_BYTES)
    throw new KvorumError("too-large", `${program} printed more than ${MAX_OUTPUT_BYTES} bytes`);
  if (exitCode === 0) return output.retained.toString();
  const outcome = exitCode === undefined ? "was killed by a signal" : `exited with ${exitCode}`;
  const reason = stderr?.retained.toString().trim().slice(-MAX_LOGGED_STDERR_LENGTH);
  throw new KvorumError("unavailable", `${program} ${outcome}${reason ? `: ${reason}` : ""}`);
}
