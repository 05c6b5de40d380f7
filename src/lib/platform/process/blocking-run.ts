import { spawnSync } from "node:child_process";

interface BlockingRunOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly timeoutMs: number;
  readonly maxOutputBytes: number;
}

/**
 * Runs a program without a shell, and blocks the event loop until it ends. Returns its standard
 * output, or why it has failed. The reason quotes neither the command nor its output.
 */
export function runBlocking(
  program: string,
  args: readonly string[],
  { env, timeoutMs, maxOutputBytes }: BlockingRunOptions,
): { readonly output: Buffer } | { readonly reason: string } {
  // Node's own error would quote the argument.
  if ([program, ...args].some((word) => word.includes("\0")))
    return { reason: "an argument has a NUL byte" };
  const { error, status, signal, stdout } = spawnSync(program, args, {
    env,
    stdio: ["ignore", "pipe", "ignore"],
    timeout: timeoutMs,
    killSignal: "SIGKILL",
    maxBuffer: maxOutputBytes,
  });
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  if (code === "ETIMEDOUT") return { reason: `no result after ${timeoutMs / 1000}s` };
  if (code === "ENOBUFS") return { reason: `its output exceeds ${maxOutputBytes} bytes` };
  if (error !== undefined) return { reason: `it could not be started (${code})` };
  if (status === 0) return { output: stdout };
  return { reason: signal === null ? `exit status ${status}` : `signal ${signal}` };
}
