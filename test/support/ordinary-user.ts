import { execFile, execFileSync } from "node:child_process";
import { chmodSync, chownSync, cpSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { ROOT } from "../architecture/files.ts";
import { freeLoopback } from "./addresses.ts";
import { copyNode } from "./node-runtime.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "./processes.ts";
import { until } from "./until.ts";

export const NOBODY = 65_534;
const isRoot = process.getuid?.() === 0;
/**
 * A command prefix that drops root privileges. It also sets the parent-death signal again, because
 * changing the user clears that signal.
 */
const DROP_PRIVILEGES = isRoot
  ? [
      "setpriv",
      `--reuid=${NOBODY}`,
      `--regid=${NOBODY}`,
      "--clear-groups",
      "--pdeathsig=KILL",
      "--",
    ]
  : [];

/**
 * Copies the build and the Node binary into `home`, because the originals may be in a directory that
 * only root can read.
 */
export function copyProgram(home: string, node?: string): void {
  for (const name of ["bin", "dist", "package.json"])
    cpSync(join(ROOT, name), join(home, name), { recursive: true });
  execFileSync(process.execPath, [join(ROOT, "scripts/build/image-packages.mjs"), home]);
  copyNode(join(home, "runtime"), node);
}

/**
 * A dev agent and a shell that run without root privileges. If the tests run as root, the agent and
 * the shell run as the user `nobody`.
 */
export class OrdinaryUser implements AsyncDisposable {
  readonly uid = isRoot ? NOBODY : (process.getuid?.() ?? 0);
  readonly #home = createTempDirectory("user");
  #env: Readonly<Record<string, string>> = {};
  #agent: RunningProgram | undefined;
  address = "";

  /** Installs the program in the user's home directory, for `run`. */
  async install(): Promise<void> {
    const home = this.#home;
    copyProgram(home);
    if (isRoot) chownSync(home, NOBODY, NOBODY);
    chmodSync(home, 0o755);
    this.address = `${await freeLoopback()}.1`;
    const path = `${home}/bin:${home}/runtime:/usr/bin:/bin`;
    this.#env = {
      HOME: home,
      TMPDIR: home,
      XDG_RUNTIME_DIR: "",
      PATH: path,
      // The default file may be in Node's installation, which this user cannot read.
      OPENSSL_CONF: "/dev/null",
      KVORUM_HTTP_ADDR: `${this.address}:8500`,
    };
  }

  /** Starts the agent as `npm start` does, with additional flags. */
  async start(...flags: readonly string[]): Promise<void> {
    await this.install();
    const agentArgs = [
      "agent",
      "-dev",
      "-ui",
      `-bind=${this.address}`,
      `-client=${this.address}`,
      ...flags,
    ];
    const [command = "", ...args] = [
      ...DROP_PRIVILEGES,
      "/bin/sh",
      "-c",
      'cd && exec bin/kvorum "$@"',
      "sh",
      ...agentArgs,
    ];
    this.#agent = new RunningProgram({
      command,
      args,
      logFile: join(this.#home, "log"),
      env: this.#env,
    });
    await until("the node is ready", async () =>
      (await this.run("kvorum node ls")).includes("Ready"),
    );
  }

  /** Runs a shell command that must succeed, and returns its output. */
  async run(script: string): Promise<string> {
    const [command = "", ...args] = [...DROP_PRIVILEGES, "/bin/sh", "-ec", script];
    const { stdout } = await promisify(execFile)(command, args, {
      cwd: this.#home,
      env: this.#env,
      timeout: 120_000,
    });
    return stdout;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#agent?.terminate(60_000);
    removeDirectory(this.#home);
  }
}
