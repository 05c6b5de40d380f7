import { isUtf8 } from "node:buffer";
import { type Client, HistoryClient } from "../../api/client/index.ts";
import { ignoreOperationalError } from "../../lib/util/errors.ts";
import type { Terminal } from "../command.ts";
import { failCommand, withApiClient } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { FlagSet } from "../flags.ts";

export const MAX_PREVIEW_LENGTH = 60;

/** Runs a task with the command's one argument, which is a key or prefix. */
export async function withHistory(
  flags: FlagSet,
  terminal: Terminal,
  task: (history: HistoryClient, key: string, client: Client) => Promise<number>,
): Promise<number> {
  const [key = ""] = flags.rest;
  // An unset shell variable must not select the whole store.
  if (key === "") return failCommand(terminal, "Error! Missing key or prefix. For all keys, use /");
  return withApiClient({ flags, terminal, errorPrefix: "Error" }, (client) =>
    task(new HistoryClient(client), key.replace(/^\//, ""), client),
  );
}

/** Returns the index of a prefix's latest change, or `undefined` if the history cannot be read. */
export async function findLatestIndex(
  history: HistoryClient,
  prefix: string,
): Promise<number | undefined> {
  const query = { recurse: true, limit: 1 };
  return (await history.versions(prefix, query).catch(ignoreOperationalError))?.[0]?.index;
}

/** Returns a short part of a value on one line, from the character at `start`. */
export function previewValue(value: Buffer, start = 0): string {
  if (!isUtf8(value)) return `(${value.length} bytes)`;
  const text = value.toString();
  const end = start + MAX_PREVIEW_LENGTH;
  const part = escapeToSingleLine(JSON.stringify(text.slice(start, end)));
  return `${start > 0 ? "..." : ""}${part}${text.length > end ? "..." : ""}`;
}

export function formatKeyCount(count: number): string {
  return count === 1 ? "1 key" : `${count} keys`;
}

export function isPrefix(key: string, flags: FlagSet): boolean {
  return flags.has("recurse") ? flags.bool("recurse") : key === "" || key.endsWith("/");
}
