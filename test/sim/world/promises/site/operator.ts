import { dirname } from "node:path";
import { runCli } from "../../../../../src/cli/main.ts";
import { SimDisk } from "../../../disk/disk.ts";
import { SimProcess } from "../../../engine/process.ts";
import { NO_FAULTS } from "../../../fault-profile.ts";
import type { WorldAgent } from "../../interfaces.ts";
import type { Via } from "../interfaces.ts";
import { PATIENCE_MS, RETRY_DELAY_MS, type Site } from "./site.ts";

/** Higher than the number of any machine. */
const WORKSTATION_DISK = 99;

/** The words after `kvorum`. A string is split at its spaces. */
type CommandLine = string | readonly string[];

interface Caller {
  /** Defaults to a server that can be reached. */
  readonly agent?: WorldAgent;
  /** Defaults to the management token. */
  readonly token?: string;
}

/** One request in both of its forms. */
export interface Request extends Caller {
  readonly cli: CommandLine;
  /** The path is below `/v1/`. */
  readonly http: readonly [method: string, path: string, body?: unknown];
}

export interface CommandResult {
  readonly code: number;
  /** Both output streams. */
  readonly output: string;
}

/** Runs the real `kvorum` command on a workstation, which has its own disk. */
export class Operator {
  readonly #site: Site;
  readonly #disk: SimDisk;

  constructor(site: Site) {
    const { mounts, scheduler } = site.world;
    this.#site = site;
    this.#disk = new SimDisk(WORKSTATION_DISK, site.random.fork("workstation"), NO_FAULTS);
    mounts.attach({ disk: this.#disk, process: new SimProcess(scheduler, "workstation", 0) });
  }

  pickVia(): Via {
    return this.#site.random.chance(0.5) ? "cli" : "http";
  }

  getPath(name: string): string {
    return `${this.#disk.mountPoint}/${name}`;
  }

  /** Writes a file on the workstation, and returns its path. */
  writeFile(name: string, content: string | Uint8Array): string {
    const { tree } = this.#disk;
    const path = this.getPath(name);
    tree.makeDirectory(dirname(path));
    tree.createFile(path).write(Buffer.from(content), 0);
    return path;
  }

  /** Reads a file on any machine. */
  readFile(path: string): Buffer {
    return Buffer.from(this.#site.world.mounts.resolve(path).disk.tree.getFile(path).read());
  }

  /** Sends a request in one of its forms until it succeeds, and returns the output or the body. */
  async send(request: Request, via = this.pickVia()): Promise<string> {
    if (via === "cli") return this.run(request.cli, request);
    const site = this.#site;
    const { agent = site.pickServer(), token = site.world.managementToken, http } = request;
    const [method, path, body] = http;
    return (await site.call(agent, method, path, { body, token, timeoutMs: PATIENCE_MS })).text;
  }

  /** Repeats a command until it succeeds, and returns its output. Throws if it keeps failing. */
  async run(line: CommandLine, caller: Caller = {}): Promise<string> {
    const site = this.#site;
    const { scheduler } = site.world;
    for (const deadline = scheduler.now + PATIENCE_MS; ; await scheduler.sleep(RETRY_DELAY_MS)) {
      const { code, output } = await this.runOnce(line, caller);
      if (code === 0) return output;
      if (scheduler.now > deadline) site.fail("routine command", `kvorum ${line}: ${output}`);
    }
  }

  async runOnce(line: CommandLine, caller: Caller = {}): Promise<CommandResult> {
    const site = this.#site;
    const { agent = site.pickServer(), token = site.world.managementToken } = caller;
    const words = typeof line === "string" ? line.split(" ") : line;
    let output = "";
    const print = (text: string): void => {
      output += `${text}\n`;
    };
    const code = await runCli(words, {
      env: { KVORUM_HTTP_ADDR: agent.httpAddress, KVORUM_HTTP_TOKEN: token },
      write(text) {
        output += Buffer.from(text).toString();
      },
      print,
      error: print,
      input: async () => Buffer.alloc(0),
      onInterrupt: () => ({ [Symbol.dispose]: () => undefined }),
    });
    site.world.scheduler.note(code, () => `${agent.name}$ kvorum ${words.join(" ")}\n${output}`);
    return { code, output };
  }
}

export interface OperatedSite {
  readonly site: Site;
  readonly operator: Operator;
}
