import type { FileSystem } from "../../../lib/platform/index.ts";
import { SerialQueue } from "../../../lib/util/async/serial-queue.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { asString, isJsonObject, type JsonObject, writeJson } from "../../../lib/util/json.ts";
import { ANY_CONFIGURED_TOKEN, type StoredToken, type TokenName } from "./tokens.ts";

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
    this.#saved = content === undefined ? [] : decodeTokens(content);
    return this.#saved;
  }

  /** Replaces the file, unless it already has these tokens. Rejects with code `disk`. */
  save(tokens: readonly StoredToken[]): Promise<void> {
    return this.#writes.run(async () => {
      if (deepEqual(tokens, this.#saved)) return;
      await this.#files.replace(this.#path, encodeTokens(tokens));
      this.#saved = tokens;
    });
  }
}

/**
 * Converts Consul's file. It has only tokens from the HTTP API, and Consul prefers them to the
 * configured ones. A file that Kvorum has exported, and Consul has not changed, keeps its meaning.
 */
export function importTokenFile(content: Buffer): Buffer {
  return encodeTokens(
    decodeTokens(content).map((each) => ({
      ...each,
      replaces: each.replaces ?? ANY_CONFIGURED_TOKEN,
    })),
  );
}

function decodeTokens(content: Buffer): StoredToken[] {
  const json = parseJson(content.toString("utf8"));
  if (!isJsonObject(json)) return [];
  // Consul 1.11 renamed this field.
  const fields: JsonObject = { agent_master: json["agent_recovery"], ...json };
  const digests = isJsonObject(json["replaces"]) ? json["replaces"] : {};
  return [...FIELDS]
    .map(([name, field]) => ({
      name,
      token: asString(fields[field]),
      replaces: asString(digests[field]) || undefined,
    }))
    .filter(({ token, replaces }) => token !== "" || replaces !== undefined);
}

function encodeTokens(tokens: readonly StoredToken[]): Buffer {
  const byField = (property: "token" | "replaces"): JsonObject =>
    Object.fromEntries(tokens.map((each) => [FIELDS.get(each.name), each[property]]));
  return Buffer.from(`${writeJson({ ...byField("token"), replaces: byField("replaces") })}\n`);
}
