import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import type { RunningProgram } from "../processes.ts";
import { PROGRAM } from "../programs.ts";
import { until, untilSucceeds } from "../until.ts";
import { CONSUL, type Host, ROOT_TOKEN, type Site } from "./site.ts";

const TEXT = readFileSync(new URL("../../../docs/guides/migration.md", import.meta.url), "utf8");
const BLOCKS = [...TEXT.matchAll(/```\w+\n(.*?)```/gs)].map(([, block = ""]) => block);
const COMMANDS = BLOCKS.flatMap((block) => block.split("\n")).map((line) =>
  line.replace(/^ *(\$ )?/, ""),
);
const PROGRAMS: Readonly<Record<string, string>> = { kvorum: PROGRAM, consul: CONSUL };

/** Performs the steps of the migration guide, with the commands and files that it prints. */
export class Guide {
  token = "";
  readonly #site: Site;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Runs the command that starts with `prefix`, and checks any output that the guide shows. */
  async run(host: Host, prefix: string, name = ""): Promise<string> {
    const [program = "", ...args] = this.#getCommand(host, prefix);
    const output = await host.output(program, args.join(" ").replace("NAME", name));
    const maskDetails = (text: string): string => text.replace(/\d+|\(.*\)/g, "#");
    const shown = BLOCKS.find((block) => block.startsWith(`$ ${prefix}`)) ?? "";
    for (const line of shown.split("\n").slice(1))
      assert.ok(maskDetails(output).includes(maskDetails(line)), `No "${line}" in:\n${output}`);
    return output;
  }

  /** Repeats a cutover that a stall, an expiring session or a failed Consul snapshot has aborted. */
  async cutOver(host: Host, to: string): Promise<string> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.run(host, `kvorum migrate cutover -to=${to}`);
      } catch (error) {
        const transient =
          /its limit of|did not confirm|delay has begun|: session on |failed to decode response/;
        if (attempt === 3 || !transient.test(String(error))) throw error;
        console.log(String(error));
      }
    }
  }

  async prepare(): Promise<void> {
    const host = this.#site.host("c1");
    await this.run(host, "kvorum validate");
    // A Consul follower that forwards a snapshot request sometimes gets a connection reset.
    for (const command of ["kvorum migrate check", "consul snapshot save"])
      await untilSucceeds(command, () => this.run(host, command));
    writeFileSync(this.#site.path("migration-policy.hcl"), this.#getFile(host, "key_prefix"));
    await this.run(host, "consul acl policy create");
    this.token =
      /SecretID: +(\S+)/.exec(await this.run(host, "consul acl token create"))?.[1] ?? "";
  }

  startKvorum(host: Host): RunningProgram {
    const marker = this.#site.clients.includes(host) ? "consul_data_dir" : "initial_management";
    writeFileSync(this.#site.path(`${host.name}/migration.hcl`), this.#getFile(host, marker));
    host.kvorum = this.#spawn(host, "kvorum agent");
    return host.kvorum;
  }

  startConsul(host: Host): void {
    host.consul = this.#spawn(host, "consul agent");
  }

  async preload(host: Host): Promise<void> {
    const kvorum = this.startKvorum(host);
    await until("Kvorum waits for Consul", () => kvorum.log().includes("Waiting for Consul"));
  }

  async kill(host: Host, command: string): Promise<void> {
    const [, signal = "", target] = this.#getCommand(host, command);
    const program = (target === "$KVORUM_PID" ? host.kvorum : host.consul) ?? assert.fail(command);
    process.kill(program.pid, signal.replace("-", "SIG"));
    await program.exited;
  }

  async swap(host: Host): Promise<void> {
    await this.kill(host, "kill -KILL $(pidof consul)");
    await waitForWrite(host);
  }

  async swapBack(host: Host): Promise<void> {
    await this.kill(host, "kill -KILL $KVORUM_PID");
    await this.run(host, "kvorum migrate export");
    this.startConsul(host);
    await waitForWrite(host);
  }

  async startServers(): Promise<void> {
    for (const host of this.#site.spares) this.startKvorum(host);
    await this.waitUntilReady();
    await this.run(this.#site.host("k1"), "kvorum migrate status");
  }

  async waitUntilReady(): Promise<void> {
    const { clients, spares } = this.#site;
    const server = this.#site.host("k1");
    const check = async (): Promise<boolean> => {
      const { MigratingAgents, InProgress, Problems } = await server.get<Record<string, unknown>>(
        "operator/kvorum/migration",
      );
      assert.deepEqual(
        [MigratingAgents, InProgress, Problems],
        [clients.length + spares.length, false, []],
      );
      return true;
    };
    await until("the site is ready for a cutover", check, undefined, 500);
  }

  #spawn(host: Host, prefix: string): RunningProgram {
    const [program = "", ...args] = this.#getCommand(host, prefix);
    return this.#site.spawn(`${prefix.split(" ")[0]}-${host.name}`, program, args);
  }

  #getCommand(host: Host, prefix: string): readonly string[] {
    const line = COMMANDS.find((command) => command.startsWith(prefix));
    assert.ok(line !== undefined, `The guide has no command "${prefix}"`);
    const [program = "", ...args] = this.#localize(host, line).split(" ");
    return [PROGRAMS[program] ?? program, ...args];
  }

  #getFile(host: Host, marker: string): string {
    return this.#localize(
      host,
      BLOCKS.find((block) => block.includes(marker)) ?? assert.fail(marker),
    );
  }

  #localize(host: Host, text: string): string {
    return text
      .replace("/etc/consul.d", host.configDir)
      .replace("/etc/kvorum", this.#site.path(host.name))
      .replace("/var/lib/kvorum", host.kvorumDataDir)
      .replace("/opt/consul", host.consulDataDir)
      .replace("MIGRATION_TOKEN", this.token)
      .replace("MANAGEMENT_TOKEN", ROOT_TOKEN)
      .replaceAll("//10.0.0.", "//127.0.0.");
  }
}

export async function waitForWrite(host: Host): Promise<void> {
  await until(`${host.name} accepts a write`, () => host.api.put("probe", ""), undefined, 20);
}

/** Keeps a slow restart on a loaded machine from counting as the failure of a node. */
export function tolerateSlowRestarts(site: Site): void {
  for (const host of site.hosts) host.configure("gossip", { gossip_lan: { suspicion_mult: 30 } });
}
