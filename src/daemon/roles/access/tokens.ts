import type { FileSystem } from "../../../lib/platform/index.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { asString, isJsonObject, type JsonObject, writeJson } from "../../../lib/util/json.ts";
import { Listeners } from "../../../lib/util/listeners.ts";
import type { AgentTokens } from "../../config/index.ts";

/** The file name and fields match Consul's. */
const FILE = "acl-tokens.json";
const FIELDS = {
  default: "default",
  agent: "agent",
  agentMaster: "agent_master",
  replication: "replication",
  dns: "dns",
  externalChecks: "external_checks",
  configFileRegistration: "config_file_service_registration",
} as const;

/** The agent's own ACL tokens, which can be changed at runtime. */
export class AgentTokenStore {
  #tokens: AgentTokens;
  readonly #listeners = new Listeners<void>();

  constructor(tokens: AgentTokens) {
    this.#tokens = tokens;
  }

  /** The token for requests that have none. */
  get forRequests(): string {
    return this.#tokens.default;
  }

  /** The token for DNS queries. */
  get forDns(): string {
    return this.#tokens.dns || this.#tokens.default;
  }

  /** The token for the agent's own operations. */
  get forAgent(): string {
    return this.#tokens.agent || this.#tokens.default;
  }

  get all(): AgentTokens {
    return this.#tokens;
  }

  /**
   * Reports whether this is the agent master token, which is valid only on this agent and works
   * without servers.
   */
  isMaster(token: string): boolean {
    return token !== "" && token === this.#tokens.agentMaster;
  }

  /** Reports whether this is the agent token or the default token. */
  isOwn(token: string): boolean {
    return token === this.forRequests || token === this.forAgent;
  }

  set(changes: Partial<AgentTokens>): void {
    this.#tokens = { ...this.#tokens, ...changes };
    this.#listeners.emit();
  }

  /** Calls `listener` whenever a token has been set. */
  onChange(listener: () => void): Disposable {
    return this.#listeners.add(listener);
  }
}

/**
 * Persists tokens that are set at runtime in the data directory, if `acl.enable_token_persistence`
 * is set.
 */
export class TokenFile {
  readonly #files: FileSystem;
  /** Empty if persistence is disabled. */
  readonly #dataDir: string;

  constructor({
    files,
    directory,
    isOn,
  }: { readonly files: FileSystem; readonly directory: string; readonly isOn: boolean }) {
    this.#files = files;
    this.#dataDir = isOn ? directory : "";
  }

  async load(): Promise<Partial<AgentTokens>> {
    const content =
      this.#dataDir === "" ? undefined : await this.#files.read(`${this.#dataDir}/${FILE}`);
    const json = content === undefined ? {} : parseJson(content.toString("utf8"));
    if (!isJsonObject(json)) return {};
    // Consul 1.11 renamed this field.
    const fields: JsonObject = { agent_master: json["agent_recovery"], ...json };
    return Object.fromEntries(
      Object.entries(FIELDS)
        .map(([name, field]) => [name, asString(fields[field])])
        .filter(([, token]) => token !== ""),
    );
  }

  async save(tokens: AgentTokens): Promise<void> {
    if (this.#dataDir === "") return;
    const json = Object.fromEntries(
      Object.entries(FIELDS).map(([name, field]) => [field, tokens[name as keyof typeof FIELDS]]),
    );
    await this.#files.replace(`${this.#dataDir}/${FILE}`, Buffer.from(`${writeJson(json)}\n`));
  }
}
