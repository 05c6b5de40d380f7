import type { FileSystem } from "../../../lib/platform/index.ts";
import { SerialQueue } from "../../../lib/util/async/serial-queue.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { asString, isJsonObject, type JsonObject, writeJson } from "../../../lib/util/json.ts";
import type { StoredToken, TokenName } from "./tokens.ts";

/** The file name and the fields match Consul's, which lacks only `replaces`. */
const FILE = "acl-tokens.json";
const FIELDS: ReadonlyMap<TokenName, string> = new Map([
  ["default", "default"],
  ["agent", "agent"],
  ["agentMaster", "agent_master"],
  ["replication", "replication"],
  ["dns", "dns"],
  ["externalChecks", "external_checks"],
  ["configFileRegistration", "config_file_service_registration"],
]);
/** Far more than the number of tokens that an operator sets at once. */
const MAX_QUEUED_WRITES = 64;

/** Keeps the tokens that were set through the HTTP API in the data directory. */
export class TokenFile {
  readonly #files: FileSystem;
  readonly #path: string;
  readonly #writes = new SerialQueue(MAX_QUEUED_WRITES);
  #saved: readonly StoredToken[] = [];

  constructor(files: FileSystem, directory: string) {
    this.#files = files;
    this.#path = `${directory}/${FILE}`;
  }

  async load(): Promise<readonly StoredToken[]> {
    const content = await this.#files.read(this.#path);
    const json = content === undefined ? {} : parseJson(content.toString("utf8"));
    if (!isJsonObject(json)) return [];
    // Consul 1.11 renamed this field.
    const fields: JsonObject = { agent_master: json["agent_recovery"], ...json };
    const digests = isJsonObject(json["replaces"]) ? json["replaces"] : {};
    this.#saved = [...FIELDS]
      .map(([name, field]) => ({
        name,
        token: asString(fields[field]),
        replaces: asString(digests[field]) || undefined,
      }))
      .filter(({ token, replaces }) => token !== "" || replaces !== undefined);
    return this.#saved;
  }

  /** Replaces the file, unless it already has these tokens. Rejects with code `disk`. */
  save(tokens: readonly StoredToken[]): Promise<void> {
    return this.#writes.run(async () => {
      if (deepEqual(tokens, this.#saved)) return;
      const byField = (property: "token" | "replaces"): JsonObject =>
        Object.fromEntries(tokens.map((each) => [FIELDS.get(each.name), each[property]]));
      const json = { ...byField("token"), replaces: byField("replaces") };
      await this.#files.replace(this.#path, Buffer.from(`${writeJson(json)}\n`));
      this.#saved = tokens;
    });
  }
}
