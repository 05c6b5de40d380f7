import { spawn } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KvorumError, messageOf } from "../util/errors.ts";
import { shellOf } from "../util/shell.ts";
import { codeOf, Timer } from "./dial/index.ts";
import { refuseMissing } from "./executable.ts";
import { PROCESS_GRACE_MS, PROCESS_LINGER_MS } from "./limits.ts";
import type { Processes, ProcessRequest, ProcessResult } from "./outside-ports.ts";
import { buildLaunch, type Launch, withoutAdminCapabilities } from "./process-launch.ts";
import { TailBuffer } from "./tail-buffer.ts";

/** Programs of this machine. Each gets a process group of its own, so that what it started ends with it. */
export class RealProcesses implements Processes {
  shell(line: string): readonly string[] {
    return [shellOf(process.env), "-c", line];
  }

  async scriptFile(script: Uint8Array): Promise<{ readonly path: string } & AsyncDisposable> {
    const folder = await mkdtemp(join(tmpdir(), "kvorum-script-"));
    const path = join(folder, "script");
    await writeFile(path, script, { mode: 0o700 });
    return { path, [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }) };
  }

  async run(request: ProcessRequest): Promise<ProcessResult> {
    const { stdin, timeoutMs, keepBytes, signal, onOutput, place, separateStderr } = request;
    const { argv, env } = await launchOf(request);
    const [program = "", ...args] = argv;
    const where = place === undefined ? { env: { ...process.env, ...env } } : { env, cwd: place.workingFolder };
    return new Promise((resolve, reject) => {
      const child = spawn(program, args, { detached: true, stdio: ["pipe", "pipe", "pipe"], ...where });
      const output = new TailBuffer(keepBytes);
      const stderr = separateStderr === true ? new TailBuffer(keepBytes) : undefined;
      const take = (chunk: Buffer): void => {
        output.add(chunk);
        const busy = onOutput?.(chunk);
        if (busy === undefined) return;
        for (const stream of [child.stdout, child.stderr]) stream.pause();
        void busy.finally(() => [child.stdout, child.stderr].map((stream) => stream.resume()));
      };
      let timedOut = false;
      const letGo = (): void => {
        child.stdout.destroy();
        child.stderr.destroy();
      };
      const kill = (): void => {
        if (child.pid !== undefined) endGroup(child.pid, "SIGKILL");
        letGo();
      };
      const late = (): void => {
        timedOut = true;
        kill();
      };
      const timer = timeoutMs === undefined ? undefined : new Timer(timeoutMs, late);
      const watched = endedBy(signal, () => child.pid, kill);
      child.stdout.on("data", take);
      child.stderr.on("data", stderr === undefined ? take : (chunk: Buffer) => stderr.add(chunk));
      child.stdin.on("error", () => undefined); // a program that does not read its input is within its rights
      child.stdin.end(stdin);
      child.on("error", (error) => {
        timer?.[Symbol.dispose]();
        watched[Symbol.dispose]();
        reject(new KvorumError("unavailable", `fork/exec ${program}: ${wordsOf(error)}`, { cause: error }));
      });
      // What it left running in the background may hold the streams open; that is let live, and not waited for unless all output is wanted.
      // After a stall, timers run before pending I/O. setImmediate lets the pipes be read first.
      if (onOutput === undefined) child.on("exit", () => setTimeout(() => setImmediate(letGo), PROCESS_LINGER_MS).unref());
      child.on("close", (code) => {
        timer?.[Symbol.dispose]();
        watched[Symbol.dispose]();
        resolve({ exitCode: code ?? undefined, output: output.take(), timedOut, ...(stderr && { stderr: stderr.take() }) });
      });
    });
  }
}

async function launchOf({ command, env = {}, place, privileged }: ProcessRequest): Promise<Launch> {
  await refuseMissing(command[0] ?? "", (place === undefined ? process.env : env)["PATH"] ?? "");
  if (place !== undefined) return buildLaunch(command, env, place);
  return { argv: privileged === true ? command : withoutAdminCapabilities(command), env };
}

/** Ends a group of processes when the signal is given: asks at first, and kills when it is there after a while. */
function endedBy(signal: AbortSignal | undefined, pid: () => number | undefined, kill: () => void): Disposable {
  let late: NodeJS.Timeout | undefined;
  const end = (): void => {
    const group = pid();
    if (group !== undefined) endGroup(group, "SIGTERM");
    late = setTimeout(kill, PROCESS_GRACE_MS);
  };
  if (signal?.aborted === true) end();
  else signal?.addEventListener("abort", end, { once: true });
  return {
    [Symbol.dispose]() {
      clearTimeout(late);
      signal?.removeEventListener("abort", end);
    },
  };
}

function wordsOf(error: unknown): string {
  const code = codeOf(error);
  if (code === "ENOENT") return "no such file or directory";
  return code === "EACCES" ? "permission denied" : messageOf(error);
}

function endGroup(pid: number, signal: "SIGTERM" | "SIGKILL"): void {
  try {
    process.kill(-pid, signal);
  } catch {
    // nobody of the group is left
  }
}
