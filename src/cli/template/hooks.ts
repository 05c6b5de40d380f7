// Runs the user's check and reload commands. They come from options and configuration files alone,
// so that no value passes through a shell.
import type { Environment } from "../../api/client/index.ts";
import { Timer } from "../../lib/platform/dial/index.ts";
import { startChildProcess } from "../child.ts";

export const DEFAULT_HOOK_TIMEOUT_MS = 30_000;
const MAX_OUTPUT_BYTES = 4_096;

export interface Hook {
  /** The executable and its arguments. */
  readonly words: readonly string[];
  readonly env: Environment;
  readonly timeoutMs: number;
}

export interface HookContext {
  readonly env: Environment;
  /** Stops a running command. */
  readonly signal: AbortSignal;
}

interface CheckedFile {
  readonly path: string;
  readonly destination: string;
  /** Removes the values from the check's output. */
  readonly hideValues: (output: string) => Promise<string>;
}

/** Runs a command. Returns why it has failed, or `undefined` if it has succeeded. */
export async function runHook(
  { words, env, timeoutMs }: Hook,
  signal: AbortSignal,
  onOutput?: (chunk: Buffer) => void,
): Promise<string | undefined> {
  if (signal.aborted) return "interrupted";
  const child = startChildProcess({ words, shell: false, env, input: "none", onOutput });
  let hasTimedOut = false;
  using _deadline = new Timer(timeoutMs, () => {
    hasTimedOut = true;
    child.kill("SIGKILL");
  });
  const stop = (): void => child.kill("SIGTERM");
  signal.addEventListener("abort", stop);
  const result = await child.ended;
  signal.removeEventListener("abort", stop);
  if (result.kind === "done") return undefined;
  return hasTimedOut ? `no result after ${timeoutMs / 1000}s` : result.reason;
}

/** Checks a new file. Returns why it was rejected, with the check's output but without values. */
export async function runCheck(
  command: string,
  file: CheckedFile,
  context: HookContext,
): Promise<string | undefined> {
  const env = { ...context.env, KVORUM_FILE: file.path, KVORUM_DESTINATION: file.destination };
  let output = Buffer.alloc(0);
  const hook = { words: ["/bin/sh", "-c", command], env, timeoutMs: DEFAULT_HOOK_TIMEOUT_MS };
  const reason = await runHook(hook, context.signal, (chunk) => {
    if (output.length < MAX_OUTPUT_BYTES)
      output = Buffer.concat([output, chunk]).subarray(0, MAX_OUTPUT_BYTES);
  });
  if (reason === undefined) return undefined;
  const explanation = await file.hideValues(output.toString().trim());
  return explanation === "" ? reason : `${reason}: ${explanation}`;
}
