import { type Client, isRefusal } from "../api/client/index.ts";
import { JsonSyntaxError } from "../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../lib/util/errors.ts";
import { asJsonObject, isJsonObject } from "../lib/util/json.ts";
import { AdvisingClient } from "./advising-client.ts";
import type { Terminal } from "./command.ts";
import type { CommandContext } from "./command-helpers.ts";

const TIMEOUT_MS = 2_000;
const HINT = "ACLs may hide the results. Set KVORUM_HTTP_TOKEN to a token that can read them.";

/**
 * Says on standard error that ACLs may be why a list is empty, if the token has a partial view. The
 * list's own response does not tell that to a caller without a token.
 */
export async function explainEmptyList(client: Client, terminal: Terminal): Promise<void> {
  try {
    const overview = await client.json("GET", "/v1/internal/ui/overview", {
      timeoutMs: TIMEOUT_MS,
    });
    if (isJsonObject(overview) && overview["Partial"] === true) terminal.error(HINT);
  } catch (error) {
    // The hint is optional, and Consul's agents do not have this route.
    if (!(error instanceof KvorumError)) throw error;
  }
}

/** Gives the same hint for an empty list of keys, unless the token may read the whole prefix. */
export async function explainEmptyPrefix(
  client: Client,
  terminal: Terminal,
  prefix: string,
): Promise<void> {
  try {
    if ((await fetchReadAccess(client, prefix)) !== "all") terminal.error(HINT);
  } catch (error) {
    // The hint is optional.
    if (!(error instanceof KvorumError || error instanceof SyntaxError)) throw error;
  }
}

/**
 * Reports whether ACLs hid keys of the list that the client has just read, or deny its whole
 * prefix. Agents do not tell an anonymous caller whether hidden keys exist, so for that caller, any
 * rule that denies keys counts.
 */
async function hasHiddenKeys(client: Client, prefix: string, isEmpty: boolean): Promise<boolean> {
  if (!(client instanceof AdvisingClient)) return false;
  if (client.hasHiddenResults) return true;
  if (client.isAnonymous) return (await fetchReadAccess(client, prefix)) !== "all";
  return isEmpty && (await fetchReadAccess(client, prefix)) === "none";
}

/**
 * Returns how much of a prefix the token's rules allow it to read. Call it after a read, because
 * that response tells the client whether ACLs are enabled.
 */
export async function fetchReadAccess(
  client: Client,
  prefix: string,
): Promise<"all" | "some" | "none"> {
  if (!(client instanceof AdvisingClient && client.hasAcls)) return "all";
  try {
    const query = { ...client.readQuery, prefix };
    const access = asJsonObject(await client.json("GET", "/v1/changes/access", { query }));
    if (access["MissingPermission"]) return "none";
    return access["PartlyDenied"] === true ? "some" : "all";
  } catch (error) {
    // Consul lacks the route, and a proxy can answer it with a web page.
    if (!(isRefusal(error) || error instanceof JsonSyntaxError)) throw error;
    return (await isKeyDenied(client, prefix)) ? "none" : "all";
  }
}

/** Creates the error for a read of a prefix whose keys ACLs hide. */
export function createHiddenKeysError(prefix: string, otherRemedy?: string): KvorumError {
  const problem = `Permission denied: the token cannot read all keys under "${prefix}"`;
  const alternative = otherRemedy === undefined ? "" : `, or ${otherRemedy}`;
  return new KvorumError(
    "permission-denied",
    `${problem}. Set KVORUM_HTTP_TOKEN to one that can${alternative}`,
  );
}

/**
 * Rejects if the export that the client has just read lacks keys that ACLs hide, unless
 * `-allow-incomplete` is set. With `-require-complete`, also rejects if it is empty.
 */
export async function checkExport(
  client: Client,
  prefix: string,
  isEmpty: boolean,
  { flags, terminal }: CommandContext,
): Promise<void> {
  if (await hasHiddenKeys(client, prefix, isEmpty)) {
    if (!flags.bool("allow-incomplete"))
      throw createHiddenKeysError(prefix, "add -allow-incomplete");
    terminal.error("Omitted the keys that the token cannot read");
  }
  if (isEmpty && flags.bool("require-complete"))
    throw new KvorumError("not-found", `No keys under "${prefix}". Check the prefix`);
}

async function isKeyDenied(client: Client, key: string): Promise<boolean> {
  try {
    const verdicts = await client.json("POST", "/v1/internal/acl/authorize", {
      body: JSON.stringify([{ Resource: "key", Segment: key, Access: "read" }]),
      timeoutMs: TIMEOUT_MS,
    });
    return Array.isArray(verdicts) && verdicts[0]?.Allow === false;
  } catch (error) {
    // Some agents and proxies do not serve this route either.
    if (isRefusal(error) || error instanceof JsonSyntaxError) return false;
    throw error;
  }
}
