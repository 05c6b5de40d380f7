import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findPeerProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { MODE } from "../replay/suite.ts";
import type { Profile } from "./scenario.ts";

export const HTTP_PORT = 8500;

export interface Agent {
  readonly name: string;
  readonly host: string;
  readonly directory: string;
  /**
   * The name by which scenarios refer to this agent. A single server is `self`. In a cluster, the
   * first elected leader is `leader`, and the followers are `f1` and `f2`.
   */
  role: string;
  process?: RunningProgram;
}

/** The servers that a scenario runs against. Each server has its own loopback address. */
export class Agents {
  readonly profile: Profile;
  readonly all: Agent[] = [];
  readonly #directory = createTempDirectory("conformance");

  constructor(profile: Profile) {
    this.profile = profile;
  }

  /** Starts the servers, and waits until they have a leader and are registered in the catalog. */
  async start(): Promise<void> {
    const prefix = await freeLoopback();
    for (let number = 1; number <= this.profile.servers; number++) {
      const name = `kit-node-${number}`;
      this.all.push({
        name,
        host: `${prefix}.${number}`,
        directory: join(this.#directory, name),
        role: "self",
      });
    }
    for (const agent of this.all) this.startAgent(agent);

    const leader = await until("all servers agree on a leader", async () => {
      const leaders = new Set(
        await Promise.all(this.all.map((agent) => this.#get<string>(agent, "status/leader"))),
      );
      return (
        leaders.size === 1 && this.all.find(({ host }) => [...leaders][0]?.startsWith(`${host}:`))
      );
    });
    if (this.all.length > 1) {
      let followers = 0;
      for (const agent of this.all) agent.role = agent === leader ? "leader" : `f${++followers}`;
    }

    if (this.profile.config["acl"] !== undefined && this.profile.token === undefined) {
      // Without a token, the catalog cannot be read. Poll for the "ACL not found" error, which the
      // server returns only after ACLs are initialized.
      const readSelf = async () =>
        (await fetch(`http://${leader.host}:${HTTP_PORT}/v1/acl/token/self?token=unknown`)).text();
      await until("ACLs are initialized", async () => (await readSelf()).includes("ACL not found"));
      return;
    }
    for (const agent of this.all)
      await until(`${agent.name} sees all servers`, () => this.#seesAllServers(agent));
  }

  startAgent(agent: Agent): void {
    mkdirSync(agent.directory, { recursive: true });
    const configFile = join(agent.directory, "config.json");
    writeFileSync(
      configFile,
      JSON.stringify({ disable_update_check: true, ...this.profile.config }),
    );
    const serverFlags = [
      "-server",
      `-bootstrap-expect=${this.all.length}`,
      `-data-dir=${join(agent.directory, "data")}`,
    ];
    const args = [
      "agent",
      ...(this.profile.dev ? ["-dev"] : serverFlags),
      `-node=${agent.name}`,
      `-bind=${agent.host}`,
      `-client=${agent.host}`,
      `-config-file=${configFile}`,
      ...this.all.filter((other) => other !== agent).map(({ host }) => `-retry-join=${host}`),
    ];
    const command = MODE === "replay" ? PROGRAM : findPeerProgram("usr/bin/consul");
    assert(command !== undefined, "Consul is not installed; run scripts/peers");
    agent.process = new RunningProgram({ command, args, logFile: join(agent.directory, "log") });
  }

  /**
   * Returns the agent with the given role or name. Defaults to the leader, or to the only server.
   */
  find(roleOrName = this.all.length > 1 ? "leader" : "self"): Agent {
    const agent = this.all.find(({ role, name }) => roleOrName === role || roleOrName === name);
    assert(agent !== undefined, `no agent ${roleOrName}`);
    return agent;
  }

  get running(): boolean {
    return this.all.every((agent) => agent.process?.running);
  }

  async stop(): Promise<void> {
    await Promise.all(this.all.map((agent) => agent.process?.kill()));
    removeDirectory(this.#directory);
  }

  async #seesAllServers(agent: Agent): Promise<boolean> {
    const members = await this.#get<{ Status: number }[]>(agent, "agent/members");
    const services = await this.#get<{ Node: { TaggedAddresses: unknown }; Checks: unknown[] }[]>(
      agent,
      "health/service/consul?passing",
    );
    const raft = await this.#get<{ Servers: { Voter: boolean }[] }>(
      agent,
      "operator/raft/configuration",
    );
    const ready = [
      members.filter(({ Status }) => Status === 1),
      services.filter(({ Node, Checks }) => Node.TaggedAddresses && Checks.length > 0),
      raft.Servers.filter(({ Voter }) => Voter),
    ];
    return ready.every(({ length }) => length === this.all.length);
  }

  async #get<T>(agent: Agent, path: string): Promise<T> {
    assert(agent.process?.running, `${agent.name} has exited:\n${agent.process?.log()}`);
    const headers =
      this.profile.token === undefined ? {} : { "X-Consul-Token": this.profile.token };
    const response = await fetch(`http://${agent.host}:${HTTP_PORT}/v1/${path}`, { headers });
    return (await response.json()) as T;
  }
}
