import { loadSystemCalls } from "../system-calls.ts";

/** The names under which Node lists file operations that are in progress. */
const FILE_REQUEST_PATTERN = /^(FSReq|CloseReq)/;

/**
 * Exits even if a file operation hangs, as on a share whose server is down. `process.exit` alone
 * would wait for its thread. Without the native bindings, such a process ends with SIGKILL.
 */
export async function forceExit(code: typeof process.exitCode = process.exitCode): Promise<never> {
  if (process.getActiveResourcesInfo().some((name) => FILE_REQUEST_PATTERN.test(name))) {
    const calls = await loadSystemCalls();
    // This listener is added last, so the others still run.
    process.once("exit", (status) => {
      calls?.exit(status);
      process.kill(process.pid, "SIGKILL");
    });
  }
  process.exit(code);
}
