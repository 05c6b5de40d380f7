import assert from "node:assert/strict";
import {
  type CertificateAuthority,
  createCa,
  issueCertificate,
} from "../../../../src/lib/pki/index.ts";
import { WALL_START } from "../../engine/process.ts";
import type { SimRandom } from "../../engine/random.ts";
import type { HttpRequestOptions, HttpResult, Settings, World, WorldAgent } from "../interfaces.ts";
import { describeResult } from "../requests.ts";

export const DAY_MS = 86_400_000;
/** The lifetime that `tls cert create` gives a certificate. */
const CERTIFICATE_LIFETIME_MS = 365 * DAY_MS;
/** Shorter than the default, because every revocation waits for it. */
export const TOKEN_TTL_MS = 3_000;
/** Covers an election, a rejoin and a leave. */
export const PATIENCE_MS = 90_000;
const RETRY_DELAY_MS = 1_000;

/** What the operator keeps for one machine. */
interface Machine {
  /** The `acl.tokens` in its files. */
  readonly tokens: Record<string, string>;
  leavesOnTerminate: boolean;
  /** The `set-agent-token` for each kind of token that waits until the machine is back. */
  readonly missedCommands: Map<string, () => Promise<void>>;
}

/** A secured cluster as its operator sees it: the machines, their files, and commands. */
export class Site {
  readonly world: World;
  readonly random: SimRandom;
  /** Whether a token from `set-agent-token` must survive a restart. */
  readonly persistsTokens: boolean;
  /** The key that the operator has chosen last. After `init`, it is that of the first server. */
  gossipKey: string;
  /** The CA of a cluster from configuration files. */
  ca: CertificateAuthority | undefined;
  readonly #machines = new Map<WorldAgent, Machine>();
  #serial = 0;

  constructor(world: World, random: SimRandom) {
    this.world = world;
    this.random = random;
    this.persistsTokens = world.plan.swarm || random.chance(0.5);
    this.gossipKey = this.generateGossipKey();
    for (const agent of world.agents) {
      const leavesOnTerminate = !this.isServer(agent) && random.chance(0.5);
      this.#machines.set(agent, { tokens: {}, leavesOnTerminate, missedCommands: new Map() });
    }
  }

  get running(): readonly WorldAgent[] {
    return this.world.agents.filter(({ running }) => running !== undefined);
  }

  get runningServers(): readonly WorldAgent[] {
    return this.running.filter((agent) => this.isServer(agent));
  }

  get runningClients(): readonly WorldAgent[] {
    return this.running.filter((agent) => !this.isServer(agent));
  }

  /** The agent that is switched off, if any. The operator never has two. */
  get absent(): WorldAgent | undefined {
    return this.world.agents.find(({ run }) => run === undefined);
  }

  /** The agents that can be stopped for a moment without costing a quorum that could be kept. */
  get restartable(): readonly WorldAgent[] {
    const hasAllServers = this.runningServers.length === this.world.plan.servers;
    return this.running.filter((agent) => hasAllServers || !this.isServer(agent));
  }

  get wallMs(): number {
    const { now, skippedMs } = this.world.scheduler;
    return WALL_START + skippedMs + Math.floor(now);
  }

  isServer(agent: WorldAgent): boolean {
    return this.world.agents.indexOf(agent) < this.world.plan.servers;
  }

  getMachine(agent: WorldAgent): Machine {
    return this.#machines.get(agent) ?? assert.fail(`${agent.name} is not part of the site`);
  }

  /** Returns a number that no name, address or port has had. */
  nextSerial(): number {
    return ++this.#serial;
  }

  generateGossipKey(): string {
    return Buffer.from(this.random.bytes(32)).toString("base64");
  }

  trace(line: string): void {
    this.world.scheduler.trace(`year: ${line}`);
  }

  /** Returns the agent's configuration file. */
  getSettings(agent: WorldAgent): Settings {
    const { tokens, leavesOnTerminate } = this.getMachine(agent);
    const acl = { tokens, token_ttl: `${TOKEN_TTL_MS}ms` };
    const common = { leave_on_terminate: leavesOnTerminate, acl };
    if (this.world.plan.swarm) return common;
    return {
      ...common,
      acl: { ...acl, enable_token_persistence: this.persistsTokens },
      encrypt: this.gossipKey,
      ca_file: getTlsPath(agent, "ca"),
      cert_file: getTlsPath(agent, "cert"),
      key_file: getTlsPath(agent, "key"),
      verify_outgoing: true,
      verify_server_hostname: true,
      verify_incoming_rpc: true,
    };
  }

  async replaceCa(): Promise<CertificateAuthority> {
    this.ca = await createCa(`CA ${this.nextSerial()}`, this.wallMs);
    return this.ca;
  }

  /** Gives a machine a new certificate from the current CA. */
  async installCertificate(agent: WorldAgent): Promise<void> {
    const name = `${this.isServer(agent) ? "server" : "client"}.dc1.consul`;
    const { certificate, key } = await issueCertificate(this.ca ?? assert.fail("There is no CA"), {
      subject: { commonName: name, unit: "agents", organization: "site" },
      addresses: [name],
      now: this.wallMs,
      lifetimeMs: CERTIFICATE_LIFETIME_MS,
    });
    writeTlsFile(agent, "cert", certificate);
    writeTlsFile(agent, "key", key);
  }

  /**
   * Sends a request to a path below `/v1/`, and repeats it until it succeeds, as an operator would
   * during an election. Throws if it keeps failing.
   */
  async call(
    agent: WorldAgent,
    method: string,
    path: string,
    options?: HttpRequestOptions,
  ): Promise<HttpResult> {
    const { scheduler } = this.world;
    for (const deadline = scheduler.now + PATIENCE_MS; ; await scheduler.sleep(RETRY_DELAY_MS)) {
      const result = await agent.http(method, `/v1/${path}`, options);
      if (result.status === 200) return result;
      const failure = `${method} ${path} on ${agent.name}: ${describeResult(result)}`;
      if (scheduler.now > deadline) this.fail("routine command", failure);
    }
  }

  /** Like `call`, on any running server. */
  administer(method: string, path: string, body?: unknown): Promise<HttpResult> {
    return this.call(this.random.pick(this.runningServers), method, path, { body });
  }

  async reload(agent: WorldAgent): Promise<void> {
    await this.call(agent, "PUT", "agent/reload");
  }

  /** Sends SIGTERM, and waits for the exit. */
  async stop(agent: WorldAgent): Promise<void> {
    agent.stop(false);
    await this.waitFor(`${agent.name} stops`, () => agent.run === undefined);
  }

  async start(agent: WorldAgent): Promise<void> {
    agent.start();
    await this.waitFor(`${agent.name} starts`, () => agent.running !== undefined);
  }

  async waitFor(event: string, hasHappened: () => boolean | Promise<boolean>): Promise<void> {
    if (!(await this.world.until(hasHappened, PATIENCE_MS)))
      this.fail("routine wait", `not within ${PATIENCE_MS} ms: ${event}`);
  }

  /** Advances the date on all machines, without simulating the time in between. */
  skipDays(days: number): void {
    this.trace(`${days} days pass`);
    this.world.scheduler.skippedMs += days * DAY_MS;
  }

  /** Fails the seed with a violated invariant, and ends the operation. */
  fail(rule: string, details: string): never {
    const { scheduler, plan } = this.world;
    scheduler.fail(rule, `${details}, in a cluster from ${plan.swarm ? "init" : "files"}`);
    throw scheduler.failure;
  }
}

type TlsFile = "ca" | "cert" | "key";

function getTlsPath({ disk }: WorldAgent, file: TlsFile): string {
  return `${disk.mountPoint}/${file}.pem`;
}

export function readTlsFile(agent: WorldAgent, file: TlsFile): string {
  return agent.disk.tree.getFile(getTlsPath(agent, file)).read().toString();
}

export function writeTlsFile(agent: WorldAgent, file: TlsFile, pem: string): void {
  const { disk } = agent;
  const created = disk.tree.createFile(getTlsPath(agent, file));
  disk.write(created, Buffer.from(pem), 0);
  disk.tree.sync(created);
}
