import type { Files } from "../../../lib/platform/index.ts";
import { isJsonObject, writeJson } from "../../../lib/util/json.ts";
import { parseJson } from "../../../lib/util/json-parse.ts";
import type { AgentTokens } from "../../config/index.ts";

/** Consul's name and fields of the file. */
const FILE = "acl-tokens.json";
const FIELDS = { default: "default", agent: "agent", agentMaster: "agent_master", replication: "replication" } as const;

/** Tokens that were set while the agent ran, in the data directory where `acl.enable_token_persistence` asks for that. */
export class KeptTokens {
  readonly #files: Files;
  /** Empty: nothing is kept. */
  readonly #folder: string;

  constructor({ files, folder, isOn }: { readonly files: Files; readonly folder: string; readonly isOn: boolean }) {
    this.#files = files;
    this.#folder = isOn ? folder : "";
  }

  async load(): Promise<Partial<AgentTokens>> {
    const content = this.#folder === "" ? undefined : await this.#files.read(`${this.#folder}/${FILE}`);
    const said = content === undefined ? {} : parseJson(content.toString("utf8"));
    if (!isJsonObject(said)) return {};
    const text = (name: string): string => (typeof said[name] === "string" ? said[name] : "");
    return Object.fromEntries(
      Object.entries(FIELDS)
        .map(([name, field]) => [name, text(field)])
        .filter(([, token]) => token !== ""),
    );
  }

  async save(tokens: AgentTokens): Promise<void> {
    if (this.#folder === "") return;
    const said = Object.fromEntries(Object.entries(FIELDS).map(([name, field]) => [field, tokens[name as keyof typeof FIELDS]]));
    await this.#files.replace(`${this.#folder}/${FILE}`, Buffer.from(`${writeJson(said)}\n`));
  }
}
