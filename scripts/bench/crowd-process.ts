// The two ends of the channel between a benchmark and its process of simulated agents.
import { type ChildProcess, fork } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

type Outcome<Response> = { readonly response: Response } | { readonly failed: string };

const LOG_TAIL_CHARACTERS = 4_000;
const NODE_FLAGS = [
  "--max-old-space-size=8192",
  // A full collection pauses all agents together, which the servers of a real fleet never see.
  "--initial-old-space-size=6144",
  "--min-semi-space-size=128",
  "--max-semi-space-size=128",
];

/** A child process that hosts simulated agents. It handles one command at a time. */
export class CrowdProcess<Command extends object, Response> implements Disposable {
  readonly #child: ChildProcess;
  readonly #logFile: string;

  /** Runs the `main.ts` of a directory of the benchmarks, which must call `serveCommands`. */
  constructor(directory: string, logFile: string) {
    const output = openSync(logFile, "a");
    const script = fileURLToPath(new URL("./start-bundled.mjs", import.meta.url));
    this.#logFile = logFile;
    this.#child = fork(script, [directory], {
      execArgv: NODE_FLAGS,
      stdio: ["ignore", output, output, "ipc"],
    });
    closeSync(output);
  }

  /** Rejects if the command fails or the process ends. */
  send(command: Command): Promise<Response> {
    return new Promise((resolve, reject) => {
      const onExit = (): void => {
        const tail = readFileSync(this.#logFile, "utf8").slice(-LOG_TAIL_CHARACTERS);
        reject(new Error(`The agents have ended:\n${tail}`));
      };
      this.#child.once("exit", onExit);
      this.#child.once("message", (outcome: Outcome<Response>) => {
        this.#child.off("exit", onExit);
        if ("failed" in outcome) reject(new Error(`The agents failed: ${outcome.failed}`));
        else resolve(outcome.response);
      });
      this.#child.send(command, (error) => error && onExit());
    });
  }

  [Symbol.dispose](): void {
    this.#child.kill("SIGKILL");
  }
}

/** Handles the commands of the parent process, and exits when that process ends. */
export function serveCommands<Command, Response>(
  handle: (command: Command) => Promise<Response>,
): void {
  const reply = (outcome: Outcome<Response>): void => void process.send?.(outcome);
  process.on("message", (command: Command) => {
    handle(command).then(
      (response) => reply({ response }),
      (error: unknown) => reply({ failed: String(error instanceof Error ? error.stack : error) }),
    );
  });
  process.on("disconnect", () => process.exit(0));
}
