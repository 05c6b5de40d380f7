import { spawn } from "node:child_process";
import type { Failure } from "../replay/http.ts";
import type { CommandResult } from "./scenario.ts";

export interface CliOptions {
  readonly program: string;
  readonly socket: string;
  /** The working directory, which also serves as the home and configuration directory. */
  readonly directory: string;
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly stdin?: string | undefined;
  readonly timeoutMs: number;
  /**
   * Set for a command that never exits by itself. The command is killed at the timeout, and its
   * output is returned.
   */
  readonly endless?: boolean;
}

export function runDocker(
  args: readonly string[],
  options: CliOptions,
): Promise<CommandResult | Failure> {
  const { program, socket, directory, timeoutMs } = options;
  const env = {
    PATH: process.env["PATH"],
    HOME: directory,
    DOCKER_CONFIG: directory,
    DOCKER_HOST: `unix://${socket}`,
    ...options.env,
  };
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, {
      cwd: directory,
      env,
      timeout: timeoutMs,
      killSignal: "SIGKILL",
    });
    const [out, err] = [child.stdout.toArray(), child.stderr.toArray()];
    // The command may exit without reading its input.
    child.stdin.on("error", () => undefined).end(options.stdin ?? "");
    child.on("error", reject);
    child.on("close", async (code) => {
      if (child.killed && !options.endless)
        return resolve({ error: `no exit within ${timeoutMs} ms` });
      resolve({
        exit: child.killed ? "stopped" : code,
        out: Buffer.concat(await out).toString(),
        err: Buffer.concat(await err).toString(),
      });
    });
  });
}

/**
 * Splits a command line into words. Supports a shell's quotes and backslashes, and nothing else.
 */
export function splitWords(line: string): string[] {
  const part = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|([^\s'"\\])/gs;
  const words = line.match(new RegExp(`(?:${part.source})+`, "gs")) ?? [];
  return words.map((word) =>
    word.replace(
      part,
      (_, single?: string, double?: string, escaped?: string, plain = "") =>
        single ?? double?.replace(/\\(["\\])/g, "$1") ?? escaped ?? plain,
    ),
  );
}
