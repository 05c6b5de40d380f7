import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asString, type JsonValue } from "../../lib/util/json.ts";
import { buildKvUrlPath } from "../../lib/util/net/kv-url-path.ts";
import { type CallOptions, type Client, createStatusError } from "./client.ts";
import { isFilteredByAcls, isRefusal } from "./denial.ts";
import { TransportError } from "./errors.ts";
import { decodeKvPair, parseKvResponse } from "./kv.ts";

/**
 * Tells whether the rows that a new listing lacks were deleted or are hidden by ACLs. It asks only
 * about rows that the consumer had, so a token that never could read some rows is not affected.
 */
export interface HiddenRowCheck {
  startListing(): void;
  /** Records a row of a listing or of a change. */
  addRow(row: JsonValue | undefined): void;
  /** Returns the denial if the listing at `index` hides known rows. Rejects with a client error. */
  findDenial(client: Client, options: CallOptions, index: string): Promise<KvorumError | undefined>;
}

/** Detects that a service looks empty because the token has lost the access to its nodes. */
export class HiddenNodeCheck implements HiddenRowCheck {
  #lastNode = "";
  #isEmpty = false;

  startListing(): void {
    this.#isEmpty = true;
  }

  addRow(row: JsonValue | undefined): void {
    if (row === undefined) return;
    this.#lastNode = asString(asJsonObject(asJsonObject(row)["Node"])["Node"]);
    this.#isEmpty = false;
  }

  async findDenial(client: Client, options: CallOptions): Promise<KvorumError | undefined> {
    if (!this.#isEmpty || this.#lastNode === "") return undefined;
    const path = `/v1/catalog/node/${encodeURIComponent(this.#lastNode)}`;
    const response = await client.call("GET", path, options);
    // A proxy may not forward this route.
    if (response.status !== 200 && !isRefusal(createStatusError(response)))
      throw createStatusError(response);
    if (
      isFilteredByAcls(response.headers) &&
      parseSingleJsonValue(response.body.toString()) === null
    )
      return createLostAccessError("node", this.#lastNode);
    this.#lastNode = "";
    return undefined;
  }
}

/** Detects that a listing lacks one of the given keys because the token may no longer read it. */
export class HiddenKeyCheck implements HiddenRowCheck {
  readonly #getKeys: () => readonly string[];
  #missing = new Set<string>();

  constructor(getKeys: () => readonly string[]) {
    this.#getKeys = getKeys;
  }

  startListing(): void {
    this.#missing = new Set(this.#getKeys());
  }

  addRow(row: JsonValue | undefined): void {
    this.#missing.delete(asString(asJsonObject(row)["Key"]));
  }

  async findDenial(
    client: Client,
    options: CallOptions,
    index: string,
  ): Promise<KvorumError | undefined> {
    for (const key of this.#missing) {
      const response = await client.call("GET", buildKvUrlPath(key), options);
      if (response.status === 403) return createLostAccessError("key", key);
      // Either the permission has returned since the listing, or a stale server has answered.
      const [entry] = parseKvResponse(response).value.map(decodeKvPair);
      if (entry && entry.createIndex <= Number(index))
        throw new TransportError(`The listing lacks the existing key "${key}"`, {
          cause: undefined,
        });
    }
    this.#missing.clear();
    return undefined;
  }
}

function createLostAccessError(resource: "key" | "node", name: string): KvorumError {
  const detail = `${resource} ${JSON.stringify(name)}: read`;
  const message = `Permission denied: ACLs hide earlier results. Missing permission: ${detail}`;
  return new KvorumError("permission-denied", message, { detail });
}
