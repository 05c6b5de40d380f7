import { constants } from "node:os";
import type { InterruptSignal, Terminal } from "../../../cli/command.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import type { TaskStream } from "../../../model/workload/index.ts";

interface SessionOptions {
  readonly stdin: boolean;
  readonly tty: boolean;
  /** Handles an interrupt. By default, an interrupt ends the session. */
  readonly onInterrupt?: (signal: InterruptSignal) => void;
}

/** Converts the values of `--env`. As in Docker, a name without a value copies the local variable. */
export function resolveVariables(variables: readonly string[], { env }: Terminal): string[] {
  return variables.flatMap((variable) => {
    if (variable.includes("=")) return [variable];
    const value = env[variable];
    return value === undefined ? [] : [`${variable}=${value}`];
  });
}

/** Connects this process's standard streams to the command, and returns its exit code. */
export async function runSession(
  stream: TaskStream,
  { stdin, tty, onInterrupt }: SessionOptions,
  terminal: Terminal,
): Promise<number> {
  let signalCode: number | undefined;
  const stop = (signal: keyof typeof constants.signals): void => {
    signalCode = 128 + constants.signals[signal];
    void stream.close();
  };
  using _interrupt = terminal.onInterrupt(onInterrupt ?? stop);
  const resize = (): void => {
    const { isTTY, columns, rows } = process.stdout;
    if (tty && isTTY) void stream.send([{ kind: "resize", columns, rows }]);
  };
  process.stdout.on("resize", resize);
  resize();
  if (stdin && tty) process.stdin.setRawMode(true);
  if (stdin) runInBackground(forwardInput(stream), () => void stream.send([{ kind: "end" }]));
  try {
    return await stream.readOutput(async (frame) => {
      if (!("data" in frame)) return;
      const output = frame.kind === "data" ? process.stdout : process.stderr;
      if (await new Promise((resolve) => output.write(frame.data, resolve))) stop("SIGPIPE");
    });
  } catch (error) {
    if (signalCode === undefined) throw error;
    return signalCode;
  } finally {
    process.stdout.off("resize", resize);
    if (stdin && tty) process.stdin.setRawMode(false);
    if (stdin) process.stdin.destroy();
    await stream.close();
  }
}

async function forwardInput(stream: TaskStream): Promise<void> {
  const chunks: AsyncIterable<Buffer> = process.stdin;
  for await (const data of chunks) {
    await stream.send([{ kind: "data", data }]);
    if (stream.signal.aborted) return;
  }
  await stream.send([{ kind: "end" }]);
}
