import {
  type Client,
  findHiddenPart,
  type HiddenPart,
  type ListOutcome,
} from "../api/client/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import { isJsonObject } from "../lib/util/json.ts";
import { AdvisingClient } from "./advising-client.ts";
import type { Terminal } from "./command.ts";
import type { CommandContext } from "./command-helpers.ts";
import type { FlagSet } from "./flags.ts";

const TIMEOUT_MS = 2_000;
const HINT = "ACLs may hide the results. Set KVORUM_HTTP_TOKEN to a token that can read them.";
export const INCOMPLETE_REMEDY = "add -allow-incomplete";

/** Returns the options of `mirrorLayers` for `-allow-incomplete`. */
export function readIncompleteOptions(flags: FlagSet): {
  readonly allowIncomplete: boolean;
  readonly incompleteRemedy: string;
} {
  return { allowIncomplete: flags.bool("allow-incomplete"), incompleteRemedy: INCOMPLETE_REMEDY };
}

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

/** Gives the same hint for an empty list of keys, if ACLs hide any. */
export async function explainEmptyPrefix(
  client: Client,
  terminal: Terminal,
  prefix: string,
): Promise<void> {
  try {
    if (await findHiddenKeys(client, prefix)) terminal.error(HINT);
  } catch (error) {
    // The hint is optional.
    if (!(error instanceof KvorumError || error instanceof SyntaxError)) throw error;
  }
}

/** Returns the part of a prefix that ACLs hide. Pass the outcome of a read, if it is known. */
export function findHiddenKeys(
  client: Client,
  prefix: string,
  outcome?: ListOutcome,
): Promise<HiddenPart | undefined> {
  return findHiddenPart(client, { prefix }, { query: client.readQuery }, outcome);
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
  const isFiltered = client instanceof AdvisingClient && client.hasHiddenResults;
  if (await findHiddenKeys(client, prefix, { isEmpty, isFiltered })) {
    if (!flags.bool("allow-incomplete")) throw createHiddenKeysError(prefix, INCOMPLETE_REMEDY);
    terminal.error("Omitted the keys that the token cannot read");
  }
  if (isEmpty && flags.bool("require-complete"))
    throw new KvorumError("not-found", `No keys under "${prefix}". Check the prefix`);
}
