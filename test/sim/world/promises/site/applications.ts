import { addCheckTargets } from "../../discovery/targets.ts";
import type { AgentPlatform, Settings, WorldAgent } from "../../interfaces.ts";
import type { Site } from "./site.ts";
import type { Token, Tokens } from "./tokens.ts";

export const SERVICE = "web";
const CHECK_INTERVAL = "1s";
/** Longer than any run, so that no skipped day ends it. */
const HEARTBEAT_TTL = "90000h";

/** `file` is defined in the agent's configuration. The others register through the API. */
const KINDS = ["http", "ttl", "file"] as const;

interface Instance {
  readonly id: string;
  readonly port: number;
  readonly kind: (typeof KINDS)[number];
  isHealthy: boolean;
  /** The token with which the program has registered. */
  token: Token;
}

/** One service with an instance on each machine, and the token that its programs have now. */
export class Applications {
  readonly instances = new Map<WorldAgent, Instance>();
  token: Token;
  readonly #site: Site;

  constructor(site: Site, tokens: Tokens) {
    this.#site = site;
    this.token = tokens.choose(SERVICE, `service "${SERVICE}" { policy = "write" }`);
  }

  getSettings(agent: WorldAgent): Settings {
    const instance = this.instances.get(agent);
    if (instance?.kind !== "file") return {};
    const { id, port } = instance;
    const check = { http: `http://${id}/health`, interval: CHECK_INTERVAL };
    return { services: [{ id, name: SERVICE, port, check, token: this.token.secret }] };
  }

  extendPlatform(agent: WorldAgent, platform: AgentPlatform): Partial<AgentPlatform> {
    return addCheckTargets(platform, agent.host, (text) => {
      const instance = this.instances.get(agent);
      return instance && text.includes(`//${instance.id}/`) ? instance.isHealthy : undefined;
    });
  }

  /** Replaces the machine's instance with one on a new port. */
  async deploy(agent: WorldAgent): Promise<void> {
    const site = this.#site;
    await this.remove(agent);
    const port = 1000 + site.nextSerial();
    const id = `${SERVICE}-${port}`;
    const kind = site.random.pick(KINDS);
    site.trace(`${agent.name} gets ${id} (${kind})`);
    const instance = { id, port, kind, isHealthy: true, token: this.token };
    this.instances.set(agent, instance);
    await (kind === "file" ? site.reload(agent) : this.register(agent, instance));
  }

  async register(agent: WorldAgent, instance: Instance): Promise<void> {
    const { id, port, kind } = instance;
    instance.token = this.token;
    const Check =
      kind === "ttl"
        ? { TTL: HEARTBEAT_TTL }
        : { HTTP: `http://${id}/health`, Interval: CHECK_INTERVAL };
    const body = { ID: id, Name: SERVICE, Port: port, Check };
    const token = this.token.secret;
    await this.#site.call(agent, "PUT", "agent/service/register", { body, token });
  }

  async remove(agent: WorldAgent): Promise<void> {
    const instance = this.instances.get(agent);
    if (instance === undefined) return;
    this.instances.delete(agent);
    if (instance.kind === "file") return this.#site.reload(agent);
    const path = `agent/service/deregister/${instance.id}`;
    await this.#site.call(agent, "PUT", path, { token: this.token.secret });
  }

  /** Gives the programs a new token. They do not register again, but files are reloaded. */
  async useToken(token: Token): Promise<void> {
    this.token = token;
    for (const agent of this.#site.running)
      if (this.instances.get(agent)?.kind === "file") await this.#site.reload(agent);
  }

  /** Makes instances fail or recover, so that a status that no longer reaches the catalog shows. */
  changeHealth(): void {
    for (const agent of this.#site.running) {
      const instance = this.instances.get(agent);
      if (instance !== undefined && this.#site.random.chance(instance.isHealthy ? 0.5 : 0.9))
        instance.isHealthy = !instance.isHealthy;
    }
  }

  /** Reports the health of each instance that has a TTL check. The next call repeats a failure. */
  async sendHeartbeats(): Promise<void> {
    for (const [agent, { id, kind, isHealthy }] of this.instances) {
      if (kind !== "ttl" || agent.running === undefined) continue;
      const path = `/v1/agent/check/${isHealthy ? "pass" : "fail"}/service:${id}`;
      await agent.http("PUT", path, { token: this.token.secret });
    }
  }
}
