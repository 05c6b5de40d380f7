import type { AccessPort } from "../../../api/consul/index.ts";
import { type Clock, pause } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { ALLOW_ALL, type Authorizer, createAuthorizerFromGrants, createAuthorizer, DENY_ALL, withDenialDetail } from "../../../model/acl/index.ts";
import type { Backend } from "../../../model/index.ts";
import type { AccessConfig } from "../../config/index.ts";
import { MAX_KNOWN_TOKENS, OWN_TOKEN_WAIT_MS } from "../limits.ts";
import type { HostAccess } from "../options.ts";
import type { KeptTokens } from "./kept-tokens.ts";
import type { OwnTokens } from "./tokens.ts";

interface Known {
  readonly at: number;
  readonly expiresAt: number | undefined;
  readonly may: Authorizer;
}

export interface AgentAccessOptions {
  readonly config: AccessConfig;
  readonly tokens: OwnTokens;
  readonly kept: KeptTokens;
  readonly backend: Backend;
  readonly clock: Clock;
  readonly datacenter: string;
  readonly nodeName: string;
  /** Servers have the tokens themselves, and never go by what they knew before. */
  readonly isServer: boolean;
}

/** What tokens may do at this agent: as the servers say, kept for a while, and by the down policy when none can be reached. */
export class AgentAccess implements AccessPort, HostAccess {
  readonly #with: AgentAccessOptions;
  readonly #known = new Map<string, Known>();
  readonly #master: Authorizer;
  /** Of the agent's own token while no server says what it may do: containers of the node are there without a cluster too, unless they need a rule. */
  readonly #unknownOwn: Authorizer;

  constructor(options: AgentAccessOptions) {
    this.#with = options;
    // Consul docs, `acl.tokens.agent_master`: the agent itself, and to see all nodes.
    this.#master = createAuthorizer(
      [
        {
          named: [
            { resource: "agent", name: options.nodeName, isPrefix: false, access: "write" },
            { resource: "node", name: "", isPrefix: true, access: "read" },
          ],
          whole: {},
        },
      ],
      "deny",
      { needsHost: options.config.enableHostPolicy },
    );
    this.#unknownOwn = createAuthorizer([], "deny", { needsHost: options.config.enableHostPolicy });
  }

  async authorizer(given: string): Promise<Authorizer> {
    const { tokens, config, clock, isServer } = this.#with;
    const token = given || tokens.forRequests;
    if (tokens.isMaster(token)) return this.#master;
    const known = this.#known.get(token);
    if (known !== undefined && !isServer && clock.now() - known.at < config.tokenTtlMs && !this.#isExpired(known)) return known.may;
    try {
      return await this.#ask(token);
    } catch (error) {
      if (error instanceof KvorumError && error.code === "permission-denied") {
        this.#known.delete(token);
        throw error;
      }
      return this.#whenDown(known, tokens.isOwn(token) ? this.#unknownOwn : DENY_ALL);
    }
  }

  async checkHost(given: string, access: "read" | "write"): Promise<void> {
    const may = given === "" ? await this.#own() : await this.authorizer(given);
    withDenialDetail(may, () => {
      if (!may.allowsGlobal("host", access)) throw new KvorumError("permission-denied", "Permission denied");
    });
  }

  async checkSwarm(given: string, action: "events" | "membership"): Promise<void> {
    const may = given === "" ? await this.#own() : await this.authorizer(given);
    // A worker's own token has only a node identity, and `docker swarm leave` has to work for whoever controls its engine.
    const managesNode = (given === "" && may.allowsGlobal("host", "write")) || may.allows("agent", this.#with.nodeName, "write");
    withDenialDetail(may, () => {
      const isAllowed = action === "events" ? may.allowsGlobal("operator", "read") : managesNode || may.allowsGlobal("operator", "write");
      if (!isAllowed) throw new KvorumError("permission-denied", "Permission denied");
    });
  }

  async accessorId(given: string): Promise<string> {
    try {
      return (given === "" ? await this.#own() : await this.authorizer(given)).accessorId;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return "";
    }
  }

  /** The containers of a node are there while no server can be asked what its agent may do, and when the cluster has forgotten the agent. */
  async #own(): Promise<Authorizer> {
    const { tokens, clock } = this.#with;
    const token = tokens.forRequests || tokens.forAgent;
    const known = this.#known.get(token);
    const answered = new AbortController();
    try {
      const late = pause(clock, OWN_TOKEN_WAIT_MS, answered.signal).then(() => this.#whenDown(known, this.#unknownOwn));
      return await Promise.race([this.authorizer(token), late]);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return this.#unknownOwn;
    } finally {
      answered.abort();
    }
  }

  async setToken(name: string, token: string): Promise<void> {
    const { tokens, kept } = this.#with;
    const which = NAMES[name];
    if (which === undefined) throw new KvorumError("not-found", `Token ${JSON.stringify(name)} is unknown`);
    tokens.set({ [which]: token });
    await kept.save(tokens.all);
  }

  async #ask(token: string): Promise<Authorizer> {
    const { backend, datacenter, clock, config, isServer } = this.#with;
    const consistency = isServer ? "stale" : "default";
    const options = { datacenter: "", token, consistency, maxStaleMs: undefined, minIndex: 0, maxWaitMs: 0, filter: "" } as const;
    const { value } = await backend.call("Acl.Resolve", { datacenter, options });
    if (this.#known.size >= MAX_KNOWN_TOKENS) this.#known.clear();
    const may = createAuthorizerFromGrants(value, config.defaultPolicy, { needsHost: config.enableHostPolicy });
    this.#known.set(token, { at: clock.now(), expiresAt: value.expiresAt, may });
    return may;
  }

  #whenDown(known: Known | undefined, unknown: Authorizer): Authorizer {
    const { downPolicy } = this.#with.config;
    if (downPolicy === "allow") return ALLOW_ALL;
    if (known === undefined) return unknown;
    return downPolicy === "deny" || this.#isExpired(known) ? DENY_ALL : known.may;
  }

  #isExpired({ expiresAt }: Known): boolean {
    return expiresAt !== undefined && expiresAt <= this.#with.clock.wall();
  }
}

/** Consul api-docs, `agent/token`, with the names that they had before 1.4. */
const NAMES: Readonly<Record<string, "default" | "agent" | "agentMaster" | "replication">> = {
  default: "default",
  acl_token: "default",
  agent: "agent",
  acl_agent_token: "agent",
  agent_master: "agentMaster",
  acl_agent_master_token: "agentMaster",
  replication: "replication",
  acl_replication_token: "replication",
};
