import assert from "node:assert/strict";
import {
  type CertificateAuthority,
  type CertificateKeyPair,
  createCa,
  issueAgentCertificate,
} from "../../../../../src/lib/pki/index.ts";
import { LOG_VERSION } from "../../../../../src/model/index.ts";
import { findKeyFile } from "../../../disk/key-file.ts";
import { WALL_START } from "../../../engine/process.ts";
import type { SimRandom } from "../../../engine/random.ts";
import type {
  HttpRequestOptions,
  HttpResult,
  Settings,
  World,
  WorldAgent,
} from "../../interfaces.ts";
import { describeResult } from "../../requests.ts";
import type { ClusterKind } from "../kinds.ts";

/** Accepts the notifications of the cluster. */
export const WEBHOOK = "https://hooks.test/";
const DAY_MS = 86_400_000;
/** The lifetime that `tls cert create` gives a certificate. */
const CERTIFICATE_DAYS = 365;
/** Shorter than the default, because every revocation waits for it. */
export const TOKEN_TTL_MS = 500;
/** Covers an election, a rejoin and a leave. */
export const PATIENCE_MS = 90_000;
export const RETRY_DELAY_MS = 500;
/** The first addresses of the machines, and those to which they move. */
const OWN_NETWORKS = ["10.0.0.0/24", "10.0.3.0/24"];

/** The table has thousands of events, in which the default waits and logs would take most of the time. */
const SHORT_WAITS: Settings = {
  ae_interval: "4s",
  gossip_lan: { suspicion_mult: 2, probe_interval: "500ms", probe_timeout: "200ms" },
  performance: { leave_drain_time: "200ms" },
  ports: { serf_wan: -1 },
  raft_snapshot_threshold: 400,
  raft_trailing_logs: 100,
};

/** What the operator keeps for one machine. */
interface Machine {
  /** The `acl.tokens` in its files. */
  readonly tokens: Record<string, string>;
  leavesOnTerminate: boolean;
  /** The services and node checks that its files define for the probes of promises. */
  readonly services: Map<string, Settings>;
  readonly checks: Map<string, Settings>;
  /** The `set-agent-token` for each kind of token that waits until the machine is back. */
  readonly missedCommands: Map<string, () => Promise<void>>;
}

/** A cluster as its operator sees it: the machines, their files, and commands. */
export class Site {
  readonly world: World;
  readonly random: SimRandom;
  readonly kind: ClusterKind;
  /** The agents that a partition has cut off from the majority. */
  isolated: readonly WorldAgent[] = [];
  /** A recovery that may have lost writes refuses all new locks for a time. */
  locksRefusedUntilMs = 0;
  /** Whether a token from `set-agent-token` must survive a restart. */
  readonly persistsTokens: boolean;
  /** The key that the operator has chosen last. After `init`, it is that of the first server. */
  gossipKey: string;
  /** The CA of a cluster from configuration files. */
  ca: CertificateAuthority | undefined;
  readonly #machines = new Map<WorldAgent, Machine>();
  #serial = 0;
  #addresses = 0;
  #hasCurrentFormat = false;

  constructor(world: World, random: SimRandom, kind: ClusterKind) {
    this.kind = kind;
    this.world = world;
    this.random = random;
    this.persistsTokens = world.plan.swarm || random.chance(0.5);
    this.gossipKey = this.generateGossipKey();
    for (const agent of world.agents) {
      const leavesOnTerminate = !this.isServer(agent) && random.chance(0.5);
      this.#machines.set(agent, {
        tokens: {},
        leavesOnTerminate,
        services: new Map(),
        checks: new Map(),
        missedCommands: new Map(),
      });
      this.routeConnections(agent);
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

  /** The machines that have the operator's decisions: the last server, and then the clients. */
  get subjects(): readonly WorldAgent[] {
    return this.world.agents.slice(this.world.plan.servers - 1);
  }

  /** Whether the cluster has the data format of this version, which it then keeps. */
  get hasCurrentFormat(): boolean {
    const { plan, agents } = this.world;
    this.#hasCurrentFormat ||=
      plan.oldLogVersion === undefined ||
      agents.some(({ server }) => server?.state.clusterVersion === LOG_VERSION);
    return this.#hasCurrentFormat;
  }

  get wallMs(): number {
    const { now, skippedMs } = this.world.scheduler;
    return WALL_START + skippedMs + Math.floor(now);
  }

  isServer(agent: WorldAgent): boolean {
    return this.world.agents.indexOf(agent) < this.world.plan.servers;
  }

  pickServer(): WorldAgent {
    const reachable = this.runningServers.filter((agent) => !this.isolated.includes(agent));
    return this.random.pick(reachable);
  }

  /** Returns the machines that an event hits. The table hits all subjects, and a year any one. */
  pickTargets(isEligible: (agent: WorldAgent) => boolean = () => true): readonly WorldAgent[] {
    if (this.world.plan.chain !== undefined) return this.subjects.filter(isEligible);
    return [this.random.pick(this.restartable.filter(isEligible))];
  }

  /** Gives a client the second address that its kind of cluster calls for. */
  routeConnections(agent: WorldAgent): void {
    if (!this.#isAnonymous(agent)) return;
    this.world.internet.sourceAddresses.set(agent.host, agent.host.replace(/^10\.0\./, "10.1."));
  }

  #isAnonymous(agent: WorldAgent): boolean {
    return this.kind.tls?.hasAnonymousClients === true && !this.isServer(agent);
  }

  getMachine(agent: WorldAgent): Machine {
    return this.#machines.get(agent) ?? assert.fail(`${agent.name} is not part of the site`);
  }

  /** Returns a number that no name, address or port has had. */
  nextSerial(): number {
    return ++this.#serial;
  }

  allocateAddress(): string {
    return `10.0.3.${++this.#addresses}`;
  }

  generateGossipKey(): string {
    return Buffer.from(this.random.bytes(32)).toString("base64");
  }

  trace(line: string): void {
    this.world.scheduler.trace(`operator: ${line}`);
  }

  /** Returns the agent's configuration file. */
  getSettings(agent: WorldAgent): Settings {
    const { kind, world } = this;
    const { tokens, leavesOnTerminate, services, checks } = this.getMachine(agent);
    const acl = { tokens, token_ttl: `${TOKEN_TTL_MS}ms` };
    const common = {
      leave_on_terminate: leavesOnTerminate,
      data_key_file: findKeyFile(agent.disk),
      services: [...services.values()],
      checks: [...checks.values()],
      acl,
      ...(world.plan.chain && SHORT_WAITS),
    };
    if (kind.isSwarm) return common;
    return {
      ...common,
      acl: { ...acl, enable_token_persistence: this.persistsTokens },
      ...(world.plan.chain && { autopilot: { server_stabilization_time: "200ms" } }),
      ...(kind.hasGossipKey && { encrypt: this.gossipKey }),
      ...(!kind.hasGossipKey && kind.servers > 1 && { serf_lan_allowed_cidrs: OWN_NETWORKS }),
      ...this.#getTlsSettings(agent),
    };
  }

  #getTlsSettings(agent: WorldAgent): Settings {
    const { tls } = this.kind;
    if (tls === undefined) return {};
    const own = { cert_file: getTlsPath(agent, "cert"), key_file: getTlsPath(agent, "key") };
    return {
      ca_file: getTlsPath(agent, "ca"),
      ...(!this.#isAnonymous(agent) && own),
      verify_outgoing: true,
      verify_server_hostname: tls.verifiesIncoming,
      verify_incoming_rpc: tls.verifiesIncoming,
    };
  }

  async replaceCa(): Promise<CertificateAuthority> {
    this.ca = await createCa(`CA ${this.nextSerial()}`, this.wallMs);
    return this.ca;
  }

  /** Writes the files that a new machine needs for TLS, if its cluster uses any. */
  async installTlsFiles(agent: WorldAgent): Promise<void> {
    if (this.kind.tls === undefined) return;
    writeTlsFile(agent, "ca", (this.ca ?? (await this.replaceCa())).certificate);
    await this.installCertificate(agent);
  }

  /** Gives a machine a new certificate from the current CA. */
  async installCertificate(agent: WorldAgent): Promise<void> {
    if (this.#isAnonymous(agent)) return;
    const name = `${this.isServer(agent) ? "server" : "client"}.dc1.consul`;
    const ca = this.ca ?? assert.fail("There is no CA");
    const { certificate, key } = await issueAgentCertificate(ca, {
      commonName: name,
      dnsNames: [name],
      ipAddresses: [],
      usages: this.kind.tls?.usages ?? [],
      now: this.wallMs,
      days: CERTIFICATE_DAYS,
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
      if (result.status >= 200 && result.status < 300) return result;
      const failure = `${method} ${path} on ${agent.name}: ${describeResult(result)}`;
      if (scheduler.now > deadline) this.fail("routine command", failure);
    }
  }

  /** Like `call`, on any running server. */
  administer(method: string, path: string, body?: unknown): Promise<HttpResult> {
    return this.call(this.pickServer(), method, path, { body });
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

  /** Waits until gossip no longer takes stopped agents for alive, so that others can replace them. */
  waitUntilMissed(stopped: readonly WorldAgent[]): Promise<void> {
    const isMissed = ({ name }: WorldAgent): boolean =>
      this.running.every(({ running }) => running?.pools?.lan.member(name)?.status !== "alive");
    return this.waitFor("the stopped members fail", () => stopped.every(isMissed));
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
    const { scheduler } = this.world;
    scheduler.fail(rule, `${details}, in a cluster of the kind ${this.kind.name}`);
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

/** Returns the certificate and key that an agent has from its swarm or from its files. */
export function readCertificate(agent: WorldAgent): CertificateKeyPair {
  const issued = agent.running?.identity;
  return issued ?? { certificate: readTlsFile(agent, "cert"), key: readTlsFile(agent, "key") };
}
