import type { TestContext } from "node:test";
import { runCli } from "../../../src/cli/main.ts";

/** A command that runs in this process until it ends, or `stop` or the test's end interrupts it. */
export interface RunningCommand {
  /** Everything that the command has printed, including errors. */
  readonly output: string;
  /** The exit code, once the command has ended. */
  readonly code: number | undefined;
  stop(): Promise<number>;
}

export function startCommand(
  t: TestContext,
  argv: readonly string[],
  env: Readonly<Record<string, string>>,
): RunningCommand {
  const interrupt = new AbortController();
  const command = {
    output: "",
    code: undefined as number | undefined,
    stop(): Promise<number> {
      interrupt.abort();
      return ended;
    },
  };
  const print = (line: string | Uint8Array): void => {
    command.output += `${line}\n`;
  };
  const ended = runCli(argv, {
    env: { PATH: process.env["PATH"], ...env },
    write: print,
    print,
    error: print,
    input: async () => Buffer.alloc(0),
    onInterrupt(handle) {
      const listener = (): void => handle("SIGINT");
      if (interrupt.signal.aborted) listener();
      interrupt.signal.addEventListener("abort", listener);
      return { [Symbol.dispose]: () => interrupt.signal.removeEventListener("abort", listener) };
    },
  }).then((code) => (command.code = code));
  t.after(command.stop);
  return command;
}
