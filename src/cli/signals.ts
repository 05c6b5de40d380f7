import { close as closeDebugger, url as debuggerUrl } from "node:inspector";

/**
 * Signals that Go programs catch and ignore (package os/signal, "Default behavior of signals in Go
 * programs"). By default, Node terminates on all of them except SIGUSR1. That signal opens the
 * debugger, which lets any local user run code in this process.
 */
const IGNORED_SIGNALS: readonly NodeJS.Signals[] = [
  "SIGUSR1",
  "SIGUSR2",
  "SIGALRM",
  "SIGVTALRM",
  "SIGPROF",
  "SIGIO",
  "SIGPWR",
  "SIGXCPU",
];

/**
 * Set by `bin/kvorum` if SIGHUP was ignored at startup, as under `nohup`. Node resets that
 * disposition.
 */
const HANGUP_IGNORED = "KVORUM_HANGUP_IGNORED";
/** Whether the process should keep running after its terminal closes. */
export const isSighupIgnored = process.env[HANGUP_IGNORED] !== undefined;
delete process.env[HANGUP_IGNORED]; // Child processes must not inherit this variable.

/** Installs handlers so that this process responds to signals like a Go program. */
export function installGoSignalDefaults(): void {
  for (const signal of IGNORED_SIGNALS) process.on(signal, () => undefined);
  // An earlier SIGUSR1 may already have opened the debugger.
  const isInspectRequested = [...process.execArgv, process.env["NODE_OPTIONS"] ?? ""].some(
    (option) => option.includes("--inspect"),
  );
  if (!isInspectRequested && debuggerUrl() !== undefined) closeDebugger();
  if (isSighupIgnored) process.on("SIGHUP", () => undefined);
}
