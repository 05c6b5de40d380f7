import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Client } from "../../../src/client.ts";
import { createAgentCa, issueAgentCertificate } from "../../../src/lib/pki/index.ts";
import { readProjectFile } from "../../architecture/files.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { QUICK_GOSSIP } from "../../support/catalog.ts";
import { RAFT_MULTIPLIER } from "../../support/cluster.ts";
import { verifyReplicas } from "../../support/final-verification.ts";
import { printLogOnFailure } from "../../support/log-tail.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { CLIENT_PACKAGE_FILES } from "./client-package.ts";
import { parseSections } from "./page.ts";

const MANAGEMENT_TOKEN = randomUUID();
const TOKENS = { read: randomUUID(), write: randomUUID() };
const ANONYMOUS_TOKEN_ID = "00000000-0000-0000-0000-000000000002";

/** Three servers and three client agents with TLS and ACLs, and the discovery guide's programs. */
export class ServiceSite implements AsyncDisposable {
  readonly agents: ServerProcess[] = [];
  readonly #directory = createTempDirectory("services");
  readonly #programs: RunningProgram[] = [];

  get servers(): readonly ServerProcess[] {
    return this.agents.slice(0, 3);
  }

  agent(name: string): ServerProcess {
    return this.agents.find((agent) => agent.name === name) ?? assert.fail(`No agent ${name}`);
  }

  /** Returns an operator's client for an agent. */
  connect(name: string): Client {
    return new Client({ address: `${this.agent(name).address}:8500`, token: MANAGEMENT_TOKEN });
  }

  async start(): Promise<void> {
    for (const [path, text] of CLIENT_PACKAGE_FILES) this.write(path, text);
    for (const { steps } of parseSections(readProjectFile("docs/guides/service-discovery.md")))
      for (const step of steps) if (step.kind === "file") this.write(step.path, step.text);
    const network = await freeLoopback();
    const addresses = [1, 2, 3, 4, 5, 6].map((host) => `${network}.${host}`);
    const tokens = { master: MANAGEMENT_TOKEN, agent: MANAGEMENT_TOKEN };
    const shared = {
      ...QUICK_GOSSIP,
      ...(await this.#createTlsSettings(addresses)),
      acl: { enabled: true, default_policy: "deny", tokens },
      performance: { raft_multiplier: RAFT_MULTIPLIER },
      leave_on_terminate: false,
      retry_join: addresses.slice(0, 3),
      retry_interval: "1s",
    };
    for (const [at, address] of addresses.entries()) {
      const name = at < 3 ? `s${at + 1}` : `c${at - 2}`;
      const config = { ...shared, ...(at < 3 ? { bootstrap_expect: 3 } : { server: false }) };
      const directory = join(this.#directory, name);
      this.agents.push(new ServerProcess({ program: PROGRAM, name, address, directory, config }));
    }
    await this.startAgents(this.agents);
    await this.#createTokens();
  }

  /** Starts agents, and waits until each of them sees all nodes as healthy. */
  async startAgents(agents: readonly ServerProcess[]): Promise<void> {
    for (const agent of agents) agent.start();
    for (const { name } of agents) {
      using client = this.connect(name);
      await until(`${name} sees six healthy nodes`, async () => {
        const { value } = await client.health.state("passing", { filter: "CheckID == serfHealth" });
        return value.length === this.agents.length;
      });
    }
  }

  /** Runs a program beside an agent, which it reaches over HTTPS with the guide's policy. */
  run(file: string, agent: string, port: number): RunningProgram {
    const { address } = this.agent(agent);
    const logFile = join(this.#directory, `${this.#programs.length}.log`);
    const program = new RunningProgram({
      command: process.execPath,
      args: [join(this.#directory, file)],
      logFile,
      env: {
        HOST: address,
        PORT: String(port),
        KVORUM_HTTP_ADDR: `https://${address}:8501`,
        KVORUM_HTTP_TOKEN: file === "shop.mjs" ? TOKENS.read : TOKENS.write,
        NODE_EXTRA_CA_CERTS: join(this.#directory, "ca.pem"),
        OTHER_AGENTS: `https://${this.agent("c1").address}:8501`,
      },
    });
    printLogOnFailure(logFile, file, () => program.log());
    this.#programs.push(program);
    return program;
  }

  read(name: string): string {
    return readFileSync(join(this.#directory, name), "utf8");
  }

  /** Writes a file, and returns its path. */
  write(name: string, text: string): string {
    const path = join(this.#directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    return path;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await verifyReplicas(this.servers);
    } finally {
      await Promise.all([...this.#programs, ...this.agents].map((each) => each.kill()));
      removeDirectory(this.#directory);
    }
  }

  async #createTlsSettings(ipAddresses: readonly string[]): Promise<object> {
    const validity = { days: 1, now: Date.now() - 60_000 };
    const ca = await createAgentCa({ ...validity, permittedDomains: [] });
    const { certificate, key } = await issueAgentCertificate(ca, {
      ...validity,
      commonName: "server.dc1.consul",
      dnsNames: ["server.dc1.consul"],
      ipAddresses,
      usages: ["server", "client"],
    });
    return {
      ca_file: this.write("ca.pem", ca.certificate),
      cert_file: this.write("cert.pem", certificate),
      key_file: this.write("key.pem", key),
      verify_incoming_rpc: true,
      verify_outgoing: true,
      verify_server_hostname: true,
      ports: { https: 8501 },
    };
  }

  async #createTokens(): Promise<void> {
    using client = this.connect("s1");
    const put = (path: string, body: object) =>
      client.ask("PUT", `/v1/acl/${path}`, { body: JSON.stringify(body) });
    for (const [Name, SecretID] of Object.entries(TOKENS)) {
      await put("policy", {
        Name,
        Rules: this.read(Name === "read" ? "shop-policy.hcl" : "users-policy.hcl"),
      });
      await put("token", { SecretID, Policies: [{ Name }] });
    }
    await put(`token/${ANONYMOUS_TOKEN_ID}`, { Policies: [{ Name: "read" }] });
  }
}
