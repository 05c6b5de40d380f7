// Runs the shell blocks of docs/guides/tutorial.md against three agents on loopback addresses, and
// compares their output with the document. This test simulates apt, systemd and power failures. The
// real package and its unit files are tested in test/e2e/package.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { readProjectFile } from "../../architecture/files.ts";
import { freeLoopback } from "../../support/addresses.ts";
import {
  createTempDirectory,
  isAlive,
  RunningProgram,
  removeDirectory,
} from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

const HOST_COMMAND = /^(?:sudo )?(?:apt|systemctl|poweroff) .*$/gm;
const POLL_INTERVAL_MS = 500;
const STEP_TIMEOUT_MS = 90_000;

interface Step {
  /** The block's first line, such as `On node-2 and node-3`. */
  readonly target: string;
  readonly script: string;
  /**
   * The expected output, taken from the text block that follows the script, if any. A step with
   * expected output is read-only and safe to retry.
   */
  readonly expected: string | undefined;
}

function parseSteps(section: string): readonly Step[] {
  const blocks = section.matchAll(/```sh\n(.*?)\n(.*?)```\n(?:\n```text\n(.*?)```)?/gs);
  return [...blocks].map(([, target = "", script = "", expected]) => ({
    target,
    script,
    expected,
  }));
}

/** Returns the process and all of its descendants. */
function listProcessTree(pid: number): readonly number[] {
  try {
    const threads = readdirSync(`/proc/${pid}/task`);
    const lists = threads.map((id) => readFileSync(`/proc/${pid}/task/${id}/children`, "utf8"));
    const children = lists.join(" ").split(" ").filter(Boolean).map(Number);
    return [pid, ...children.flatMap(listProcessTree)];
  } catch (error) {
    if (isAlive(pid)) throw error;
    return [];
  }
}

/** One machine of the tutorial: an agent, and a shell that retains its exported variables. */
class Host {
  readonly name: string;
  readonly #address: string;
  readonly #home: string;
  readonly #configDir: string;
  #agent: RunningProgram | undefined;

  constructor(name: string, address: string, home: string) {
    this.name = name;
    this.#address = address;
    this.#home = home;
    this.#configDir = join(home, "etc");
  }

  /**
   * Runs a shell block and returns its standard output. Simulated host commands take effect after
   * the block's other commands.
   */
  async run(script: string): Promise<string> {
    const commands = script
      .replace(HOST_COMMAND, "")
      .replace(/kvorum (init|swarm join)/, `$& --listen-addr ${this.#address}`)
      .replaceAll("127.0.0.1", this.#address)
      .replaceAll("/etc/kvorum", this.#configDir)
      .replaceAll("sudo ", "env -u KVORUM_HTTP_TOKEN ");
    const session = `touch exports; . ./exports\n${commands}\nexport -p > exports`;
    const env = {
      PATH: [dirname(PROGRAM), dirname(process.execPath), process.env["PATH"]].join(":"),
      KVORUM_HTTP_ADDR: `${this.#address}:8500`,
    };
    mkdirSync(this.#configDir, { recursive: true });
    const options = { cwd: this.#home, env, timeout: STEP_TIMEOUT_MS };
    const { stdout } = await promisify(execFile)(
      "bash",
      ["-eo", "pipefail", "-c", session],
      options,
    );
    for (const command of script.match(HOST_COMMAND) ?? []) await this.#simulate(command);
    return stdout;
  }

  /** Kills the agent and its tasks. */
  async powerOff(): Promise<void> {
    if (!this.#agent?.running) return;
    const tasks = listProcessTree(this.#agent.pid).slice(1);
    await this.#agent.kill();
    for (const pid of tasks.filter(isAlive)) process.kill(pid, "SIGKILL");
  }

  async #simulate(command: string): Promise<void> {
    const { version } = JSON.parse(readProjectFile("package.json")) as { readonly version: string };
    switch (command) {
      case `sudo apt install ./kvorum_${version}_amd64.deb nodejs curl`:
        return writeFileSync(
          join(this.#configDir, "kvorum.hcl"),
          readProjectFile("packaging/kvorum.hcl"),
        );
      case "sudo systemctl enable --now kvorum":
      case "systemctl is-active kvorum":
        return await this.#boot();
      case "sudo poweroff --force --force":
        return await this.powerOff();
      default:
        assert.fail(`The test cannot simulate: ${command}`);
    }
  }

  async #boot(): Promise<void> {
    const offset = this.#agent?.log().length ?? 0;
    const args = [
      "agent",
      `-config-dir=${this.#configDir}`,
      `-data-dir=${join(this.#home, "data")}`,
      `-node=${this.name}`,
      `-bind=${this.#address}`,
      `-client=${this.#address}`,
      "-engine=none",
    ];
    const agent = new RunningProgram({ command: PROGRAM, args, logFile: join(this.#home, "log") });
    this.#agent = agent;
    const hasStarted = (): boolean => agent.log().includes("agent running!", offset);
    await until(`${this.name} has started`, () => !agent.running || hasStarted());
    assert.ok(agent.running, agent.log());
  }
}

describe("the tutorial", { timeout: 340_000 }, () => {
  const directory = createTempDirectory("tutorial");
  const sections = readProjectFile("docs/guides/tutorial.md").split(/^## /m);
  let hosts: readonly Host[] = [];
  let network = "";
  let initOutput = "";

  /**
   * Replaces the tutorial's example addresses with the test addresses, and its token placeholders
   * with the tokens that `init` printed.
   */
  function fillPlaceholders(script: string): string {
    return script
      .replaceAll("10.0.0.", `${network}.`)
      .replace("SWMTKN-1-…", /SWMTKN-1-\S+/.exec(initOutput)?.[0] ?? "")
      .replace("KVORUM_HTTP_TOKEN=…", /KVORUM_HTTP_TOKEN=\S+/.exec(initOutput)?.[0] ?? "");
  }

  async function runStep(host: Host, { script, expected }: Step): Promise<void> {
    const commands = fillPlaceholders(script);
    if (expected === undefined) {
      const output = await host.run(commands);
      if (script.includes("kvorum init")) initOutput = output;
      return;
    }
    const outputMatches = async (): Promise<boolean> => {
      assert.equal(await host.run(commands), expected);
      return true;
    };
    await until(`${host.name}: ${script}`, outputMatches, STEP_TIMEOUT_MS, POLL_INTERVAL_MS);
  }

  before(async () => {
    network = await freeLoopback();
    hosts = [1, 2, 3].map((n) => new Host(`node-${n}`, `${network}.${n}`, join(directory, `${n}`)));
  });

  after(async () => {
    // Leaving the swarm removes the tasks' files and firewall rules. Ignore errors, because leaving
    // can fail if an earlier step failed.
    await Promise.allSettled(hosts.map((host) => host.run("kvorum swarm leave --force")));
    await Promise.all(hosts.map((host) => host.powerOff()));
    removeDirectory(directory);
  });

  for (const section of sections.filter((text) => text.includes("```sh"))) {
    it(`works as written in "${section.split("\n")[0]}"`, async () => {
      for (const step of parseSteps(section)) {
        const isEveryNode = step.target === "# On every node";
        const targets = hosts.filter(({ name }) => isEveryNode || step.target.includes(name));
        assert.notEqual(targets.length, 0, `The block names no node: ${step.target}`);
        for (const host of targets) await runStep(host, step);
      }
    });
  }
});
