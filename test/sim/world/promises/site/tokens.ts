import assert from "node:assert/strict";
import { generateUuid } from "../../../../../src/server/index.ts";
import { defineCases } from "../../cases.ts";
import type { WorldAgent } from "../../interfaces.ts";
import type { Via } from "../interfaces.ts";
import type { OperatedSite } from "./operator.ts";
import { type Site, TOKEN_TTL_MS } from "./site.ts";

const countRenewal = defineCases("year/renewed node tokens", ["join-token-rotations"]);

const MANAGEMENT = "global-management";
const DNS_RULES = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';

/** A token that the operator has chosen. Its policy has the name of its purpose. */
export interface Token {
  readonly secret: string;
  readonly purpose: string;
  readonly rules: string;
}

/** How the operator gives an agent one of its own tokens. */
export type Delivery = "set-agent-token" | "reload";

/** The site's ACL tokens, each with the least permissions that the manual names. */
export class Tokens {
  management: Token;
  dns: Token;
  /** Registers the instances that the probes of promises look at. */
  readonly registrar: Token;
  /** The agent tokens of a cluster from configuration files. */
  readonly ofAgents = new Map<WorldAgent, Token>();
  /** The secrets that have been deleted or have expired. */
  readonly retired = new Set<string>();
  readonly #cluster: OperatedSite;
  readonly #onRetired: (token: Token) => void;
  readonly #site: Site;
  /** The tokens that are in use, and must exist again after a restore. */
  readonly #valid = new Set<Token>();
  readonly #disposable = new Map<string, Token>();
  /** The token that each node of a swarm was last seen with. */
  readonly #ofNodes = new Map<WorldAgent, string>();

  constructor(cluster: OperatedSite, onRetired: (token: Token) => void) {
    const { site } = cluster;
    const { agents, plan, managementToken } = site.world;
    this.#site = site;
    this.#cluster = cluster;
    this.#onRetired = onRetired;
    this.management = { secret: managementToken, purpose: MANAGEMENT, rules: "" };
    this.#valid.add(this.management);
    this.dns = this.choose("dns", DNS_RULES);
    this.registrar = this.choose("registrar", 'service_prefix "" { policy = "write" }');
    const hasDnsTokenInFiles = site.random.chance(0.5);
    for (const agent of plan.acls ? agents : []) {
      const { tokens } = site.getMachine(agent);
      if (hasDnsTokenInFiles) tokens["dns"] = this.dns.secret;
      if (plan.swarm) continue;
      const token = this.chooseForAgent(agent.name);
      this.ofAgents.set(agent, token);
      tokens["agent"] = token.secret;
      if (site.isServer(agent) && site.kind.acls === "master") tokens["master"] = managementToken;
    }
  }

  /** Chooses the secret of a token, without creating it. */
  choose(purpose: string, rules: string): Token {
    const { world, random } = this.#site;
    const token = { secret: world.plan.acls ? generateUuid(random) : "", purpose, rules };
    this.#valid.add(token);
    return token;
  }

  /** Returns the same token for each use of a purpose. `createMissing` does not create it. */
  getDisposable(purpose: string, rules: string): Token {
    const token = this.#disposable.get(purpose) ?? this.choose(purpose, rules);
    this.#valid.delete(token);
    this.#disposable.set(purpose, token);
    return token;
  }

  chooseForAgent(name: string): Token {
    return this.choose(`agent-${name}`, `node "${name}" { policy = "write" }`);
  }

  getAgentToken(agent: WorldAgent): Token {
    return this.ofAgents.get(agent) ?? assert.fail(`${agent.name} has its token from the swarm`);
  }

  /** Creates each chosen token that the store lacks, with its policy. */
  async createMissing(): Promise<void> {
    if (!this.#site.world.plan.acls) return;
    for (const token of this.#valid) await this.ensure(token);
  }

  /** Creates a token unless the store has it, and returns its accessor ID. */
  async ensure(token: Token, lifetime?: string): Promise<string> {
    return (await this.findAccessor(token.secret)) ?? this.#create(token, lifetime);
  }

  /** Creates a token with the same permissions. */
  async clone({ purpose, rules }: Token, lifetime?: string): Promise<Token> {
    const token = this.choose(purpose, rules);
    await this.#create(token, lifetime);
    return token;
  }

  /** Deletes a token, and waits until the agents' caches have let it go. */
  async revoke(token: Token): Promise<void> {
    await this.delete(await this.ensure(token));
    await this.retire(token);
  }

  async delete(accessor: string, via?: Via): Promise<void> {
    const http = ["DELETE", `acl/token/${accessor}`] as const;
    await this.#cluster.operator.send({ cli: `acl token delete -id ${accessor}`, http }, via);
  }

  /** Records that a token was deleted or has expired, and waits for the agents' caches. */
  async retire(token: Token): Promise<void> {
    this.#valid.delete(token);
    this.retired.add(token.secret);
    await this.#site.world.scheduler.sleep(TOKEN_TTL_MS);
    this.#onRetired(token);
  }

  /** Returns the accessor ID of a token, or `undefined` if the leader refuses its secret. */
  async findAccessor(secret: string): Promise<string | undefined> {
    const site = this.#site;
    let accessor: string | undefined;
    await site.waitFor("the leader looks up a token", async () => {
      const result = await site.world
        .leader()
        ?.http("GET", "/v1/acl/token/self", { token: secret });
      if (result?.status === 200) accessor = result.json<{ AccessorID: string }>().AccessorID;
      return result?.status === 200 || result?.status === 403;
    });
    return accessor;
  }

  /** Gives an agent a token. An agent that is off gets it at its start, or right after it. */
  async deliver(agent: WorldAgent, kind: string, token: Token, how: Delivery): Promise<void> {
    const site = this.#site;
    const { tokens, missedCommands } = site.getMachine(agent);
    site.trace(`${agent.name} gets its ${kind} token by ${how}`);
    if (how === "reload" || !site.persistsTokens) tokens[kind] = token.secret;
    const set = async (): Promise<void> => {
      const cli = `acl set-agent-token ${kind} ${token.secret}`;
      const http = ["PUT", `agent/token/${kind}`, { Token: token.secret }] as const;
      await this.#cluster.operator.send({ cli, http, agent });
    };
    if (agent.running !== undefined) await (how === "reload" ? site.reload(agent) : set());
    else if (how === "reload") missedCommands.delete(kind);
    else missedCommands.set(kind, set);
  }

  /** Treats the previous token of each swarm node that has a new one as revoked. */
  async observeNodeTokens(): Promise<void> {
    const site = this.#site;
    if (!site.world.plan.swarm) return;
    for (const agent of site.running) {
      const previous = this.#ofNodes.get(agent);
      const current = agent.running?.tokens.all.agent ?? "";
      this.#ofNodes.set(agent, current);
      if (previous === undefined || previous === current) continue;
      countRenewal();
      await this.retire({ secret: previous, purpose: `node ${agent.name}`, rules: "" });
    }
  }

  async #create(
    { secret, purpose: Name, rules: Rules }: Token,
    lifetime?: string,
  ): Promise<string> {
    const site = this.#site;
    const policies = (await site.administer("GET", "acl/policies")).json<{ Name: string }[]>();
    if (!policies.some((policy) => policy.Name === Name))
      await site.administer("PUT", "acl/policy", { Name, Rules });
    const created = await site.administer("PUT", "acl/token", {
      SecretID: secret,
      Description: Name,
      Policies: [{ Name }],
      ExpirationTTL: lifetime,
    });
    return created.json<{ AccessorID: string }>().AccessorID;
  }
}
