import { fstatSync, writeSync } from "node:fs";
import { fileError } from "../lib/util/file-error.ts";
import type { InterruptSignal, Terminal } from "./command.ts";
import { ignoresHangup } from "./signals.ts";

/**
 * This process as a terminal. A reader that goes away (`kvorum kv get … | head`) ends the output quietly; output that is lost otherwise is told, and the exit
 * code is 1. An agent (`outlivesOutput`) goes on without: the terminal that it was started from is closed, or the disk of its log fills up; once there is room it
 * writes again.
 */
export function processTerminal({ outlivesOutput }: { readonly outlivesOutput: boolean }): Terminal {
  let lost: unknown;
  const errors = outputTo(2, () => undefined); // there is nobody left to tell
  const output = outputTo(1, (error) => {
    if (outlivesOutput || error.code === "EPIPE" || lost !== undefined) return;
    lost = error;
    errors(`${fileError(error, "write", "/dev/stdout").message}\n`);
  });
  process.on("exit", () => {
    if (lost !== undefined) process.exitCode ||= 1;
  });
  return {
    env: process.env,
    write: output,
    print: (line) => output(`${line}\n`),
    error: (line) => errors(`${line}\n`),
    async input() {
      const chunks: Buffer[] = [];
      for await (const chunk of process.stdin as AsyncIterable<Buffer>) chunks.push(chunk);
      return Buffer.concat(chunks);
    },
    onInterrupt(run) {
      const signals: readonly InterruptSignal[] = ["SIGINT", "SIGTERM", "SIGQUIT", ...(ignoresHangup ? [] : ["SIGHUP" as const])];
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

/** A stream of Node is finished after its first error, so files are written without one. */
function outputTo(fd: 1 | 2, onLost: (error: NodeJS.ErrnoException) => void): Write {
  if (isFile(fd)) return (text) => writeWhole(fd, text, onLost);
  const stream = fd === 1 ? process.stdout : process.stderr;
  stream.on("error", onLost);
  return (text) => void stream.write(text);
}

function isFile(fd: number): boolean {
  try {
    return fstatSync(fd).isFile();
  } catch {
    return false; // closed: the stream knows what to do with that
  }
}

function writeWhole(fd: number, text: string | Uint8Array, onLost: (error: NodeJS.ErrnoException) => void): void {
  let rest = Buffer.from(text);
  try {
    while (rest.length > 0) rest = rest.subarray(writeSync(fd, rest));
  } catch (error) {
    onLost(error as NodeJS.ErrnoException);
  }
}
