// Runs the user's check and reload commands. They come from the command line alone, so that no value
// passes through a shell.
import type { Environment } from "../../api/client/index.ts";
import { Timer } from "../../lib/platform/dial/index.ts";
import { startChildProcess } from "../child.ts";

const TIMEOUT_MS = 30_000;
const MAX_OUTPUT_BYTES = 4_096;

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

/** Runs a command in `/bin/sh`. Returns why it has failed, or `undefined` if it has succeeded. */
export async function runHook(
  command: string,
  { env, signal }: HookContext,
  onOutput?: (chunk: Buffer) => void,
): Promise<string | undefined> {
  if (signal.aborted) return "interrupted";
  const words = ["/bin/sh", "-c", command];
  const child = startChildProcess({ words, shell: false, env, input: "none", onOutput });
  let hasTimedOut = false;
  using _deadline = new Timer(TIMEOUT_MS, () => {
    hasTimedOut = true;
    child.kill("SIGKILL");
  });
  const stop = (): void => child.kill("SIGTERM");
  signal.addEventListener("abort", stop);
  const result = await child.ended;
  signal.removeEventListener("abort", stop);
  if (result.kind === "done") return undefined;
  return hasTimedOut ? `no result after ${TIMEOUT_MS / 1000}s` : result.reason;
}

/** Checks a new file. Returns why it was rejected, with the check's output but without values. */
export async function runCheck(
  command: string,
  file: CheckedFile,
  context: HookContext,
): Promise<string | undefined> {
  const env = { ...context.env, KVORUM_FILE: file.path, KVORUM_DESTINATION: file.destination };
  let output = Buffer.alloc(0);
  const reason = await runHook(command, { ...context, env }, (chunk) => {
    if (output.length < MAX_OUTPUT_BYTES)
      output = Buffer.concat([output, chunk]).subarray(0, MAX_OUTPUT_BYTES);
  });
  if (reason === undefined) return undefined;
  const explanation = await file.hideValues(output.toString().trim());
  return explanation === "" ? reason : `${reason}: ${explanation}`;
}
