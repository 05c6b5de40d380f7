import { fstatSync, writeSync } from "node:fs";
import { getInheritedState } from "../lib/platform/index.ts";
import { toFileError } from "../lib/util/file-error.ts";
import type { InterruptSignal, Terminal } from "./command.ts";
import { isSighupIgnored } from "./signals.ts";

/**
 * Creates a terminal for this process's standard streams. Output errors are reported and set exit
 * code 1, except for a closed pipe (`kvorum kv get … | head`).
 *
 * Agents set `outlivesOutput` to ignore all output errors, such as a closed terminal or a full
 * disk. Writing then resumes when space is available.
 */
export function createProcessTerminal({
  outlivesOutput,
}: {
  readonly outlivesOutput: boolean;
}): Terminal {
  let outputError: unknown;
  const errors = createWriter(2, () => undefined); // Errors on standard error cannot be reported.
  const output = createWriter(1, (error) => {
    if (outlivesOutput || error.code === "EPIPE" || outputError !== undefined) return;
    outputError = error;
    errors(`${toFileError(error, "write", "/dev/stdout").message}\n`);
  });
  process.on("exit", () => {
    if (outputError !== undefined) process.exitCode ||= 1;
  });
  return {
    env: getInheritedState().env,
    isOutputTty: !isFile(1) && process.stdout.isTTY === true,
    write: output,
    print: (line) => output(`${line}\n`),
    error: (line) => errors(`${line}\n`),
    async input() {
      const chunks: Buffer[] = [];
      for await (const chunk of process.stdin as AsyncIterable<Buffer>) chunks.push(chunk);
      return Buffer.concat(chunks);
    },
    onInterrupt(run) {
      const signals: readonly InterruptSignal[] = [
        "SIGINT",
        "SIGTERM",
        "SIGQUIT",
        ...(isSighupIgnored ? [] : ["SIGHUP" as const]),
      ];
      const handlers = signals.map((signal) => ({ signal, handle: () => run(signal) }));
      for (const { signal, handle } of handlers) process.on(signal, handle);
      return {
        [Symbol.dispose]() {
          for (const { signal, handle } of handlers) process.off(signal, handle);
        },
      };
    },
  };
}

type Write = (text: string | Uint8Array) => void;

/**
 * Returns a writer for a file descriptor. Regular files are written directly, because a Node stream
 * is unusable after its first error.
 */
function createWriter(fd: 1 | 2, onError: (error: NodeJS.ErrnoException) => void): Write {
  if (isFile(fd)) return (text) => writeFully(fd, text, onError);
  const stream = fd === 1 ? process.stdout : process.stderr;
  stream.on("error", onError);
  return (text) => void stream.write(text);
}

function isFile(fd: number): boolean {
  try {
    return fstatSync(fd).isFile();
  } catch {
    // The descriptor is closed. Treat it as a stream, so that the stream's error handling applies.
    return false;
  }
}

function writeFully(
  fd: number,
  text: string | Uint8Array,
  onError: (error: NodeJS.ErrnoException) => void,
): void {
  let rest = Buffer.from(text);
  try {
    while (rest.length > 0) rest = rest.subarray(writeSync(fd, rest));
  } catch (error) {
    onError(error as NodeJS.ErrnoException);
  }
}
