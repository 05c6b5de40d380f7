// Exports a prefix in the forms that `kv apply` reads.
import { isUtf8 } from "node:buffer";
import { Document, Pair, Scalar, YAMLMap, YAMLSeq } from "yaml";
import {
  type Client,
  isCoordinationKey,
  KvClient,
  listParentFolders,
} from "../../api/client/index.ts";
import { BadRequestError, ignoreOperationalError } from "../../lib/util/errors.ts";
import { type NestedValue, nestKeys } from "../../lib/util/nest-keys.ts";
import type { CommandContext } from "../command-helpers.ts";
import { escapeControlCharacters, escapeToSingleLine } from "../escape.ts";
import { checkExport } from "../hidden-by-acls.ts";
import { formatKeyCount } from "../history/common.ts";
import { writeOutputFolder } from "../output-file.ts";
import { addIncompleteMark } from "./incomplete-mark.ts";
import {
  BINARY_TAG,
  type KeyTree,
  type ListStyle,
  parseListStyle,
  toFolderPrefix,
  validateTreeKey,
} from "./tree.ts";

export async function exportTree(
  client: Client,
  { flags, terminal }: CommandContext,
): Promise<number> {
  const format = flags.string("format");
  const directory = flags.string("output-dir");
  if (directory === "" ? format !== "yaml" && format !== "json-tree" : format !== "")
    throw new BadRequestError("Specify one of -format=yaml, -format=json-tree and -output-dir=DIR");
  const lists = parseListStyle(flags);
  const prefix = toFolderPrefix(flags.rest[0] ?? "");
  const tree = new Map<string, Buffer>();
  const counts = { omitted: 0, withMetadata: 0 };
  for await (const pairs of new KvClient(client).streamList(prefix, { expiry: true }))
    for (const pair of pairs) {
      if (isCoordinationKey(pair)) {
        counts.omitted += 1;
        continue;
      }
      validateTreeKey(pair.key);
      tree.set(pair.key.slice(prefix.length), pair.value);
      if (pair.flags !== 0n || pair.expiresAfter !== undefined) counts.withMetadata += 1;
    }
  const nestsMarkers = flags.bool("folder-markers");
  if (!nestsMarkers) omitFolderKeys(tree, { flags, terminal });
  if (tree.size === 0) await rejectSingleKey(client, prefix.slice(0, -1));
  await checkExport(client, prefix, tree.size === 0, { flags, terminal });
  const output = markIfEmpty(prefix, tree, { flags, terminal });
  if (directory === "") {
    const formatTree = format === "yaml" ? formatYamlTree : formatJsonTree;
    terminal.write(formatTree(output, lists, nestsMarkers));
  } else {
    for (const path of tree.keys()) validateFilePath(path, tree);
    await writeOutputFolder(directory, output);
  }
  if (counts.omitted > 0)
    terminal.error(`Omitted ${formatKeyCount(counts.omitted)} of sessions and semaphores`);
  if (counts.withMetadata > 0)
    terminal.error(
      `Omitted the flags or lifetimes of ${formatKeyCount(counts.withMetadata)}, which only the default format has`,
    );
  return 0;
}

/** Throws `BadRequestError` if the name of an empty folder is a key, which the export would lack. */
async function rejectSingleKey(client: Client, key: string): Promise<void> {
  if (key === "") return;
  // A token for the folder may not cover the key.
  const stored = await new KvClient(client).get(key).catch(ignoreOperationalError);
  if (stored?.value === undefined) return;
  const shown = escapeToSingleLine(key);
  throw new BadRequestError(
    `${shown} is a key, not a folder. Save it with: kvorum kv get ${shown}`,
  );
}

/** Marks an empty export, because applying it with `-prune` would delete every key. */
function markIfEmpty(prefix: string, tree: KeyTree, { flags, terminal }: CommandContext): KeyTree {
  if (tree.size > 0 || flags.bool("allow-incomplete")) return tree;
  const reason = `No keys to export under "${prefix}"`;
  terminal.error(
    `${reason}. The export is marked as incomplete, so that kv apply cannot prune with it. To omit the mark, add -allow-incomplete`,
  );
  return addIncompleteMark(tree, reason);
}

/** Removes the empty keys, such as `db/`, that mark a folder which the export shows anyway. */
function omitFolderKeys(tree: Map<string, Buffer>, { flags, terminal }: CommandContext): void {
  const parents = listParentFolders(tree.keys());
  for (const [path, value] of tree) {
    if (value.length > 0) continue;
    if (path === "" || parents.has(path)) tree.delete(path);
    else if (path.endsWith("/") && flags.has("output-dir")) {
      tree.delete(path);
      terminal.error(`Omitted the empty folder ${path}`);
    }
  }
}

/** Throws if a file would leave the folder, or would not be read back as the same key. */
function validateFilePath(path: string, tree: KeyTree): void {
  const names = path.split("/");
  const hasBadName = names.some((name) => /^$|^\.|\\/.test(name));
  const isBelowFile = names.some((_, at) => at > 0 && tree.has(names.slice(0, at).join("/")));
  if (!hasBadName && !isBelowFile) return;
  const reason = hasBadName
    ? "a part of its name is empty, begins with a dot or has a backslash"
    : "its folder is also a key";
  throw new BadRequestError(`"${path}" cannot be a file, because ${reason}. Use -format=yaml`);
}

export function formatYamlTree(
  tree: KeyTree,
  lists: ListStyle = "json",
  nestsMarkers = false,
): string {
  const document = new Document(toYamlNode(nestKeys(tree, lists, nestsMarkers)), {
    schema: "failsafe",
  });
  return escapeControlCharacters(document.toString({ lineWidth: 0, doubleQuotedAsJSON: true }));
}

export function formatJsonTree(
  tree: KeyTree,
  lists: ListStyle = "json",
  nestsMarkers = false,
): string {
  for (const [path, value] of tree)
    if (!isUtf8(value))
      throw new BadRequestError(`JSON cannot hold the binary value of "${path}". Use -format=yaml`);
  const json = JSON.stringify(toJson(nestKeys(tree, lists, nestsMarkers)), undefined, 2);
  return `${escapeControlCharacters(json)}\n`;
}

function toJson(value: NestedValue): unknown {
  if (Buffer.isBuffer(value)) return value.toString();
  if (Array.isArray(value)) return value.map(toJson);
  return Object.fromEntries(Array.from(value, ([name, member]) => [name, toJson(member)]));
}

function toYamlNode(value: NestedValue): Scalar | YAMLSeq | YAMLMap {
  if (Buffer.isBuffer(value)) return toYamlValue(value);
  if (Array.isArray(value)) return Object.assign(new YAMLSeq(), { items: value.map(toYamlNode) });
  const items = Array.from(
    value,
    ([name, member]) => new Pair(toYamlText(name), toYamlNode(member)),
  );
  return Object.assign(new YAMLMap(), { items });
}

function toYamlValue(value: Buffer): Scalar {
  if (isUtf8(value)) return toYamlText(value.toString());
  return Object.assign(new Scalar(value.toString("base64")), { tag: BINARY_TAG });
}

/** Quotes a merge key, and text whose white space an editor or the parser could change. */
function toYamlText(text: string): Scalar {
  const isFragile = /^$|^<<$|\u00a0|^\s|[^\S\n](\n|$)|\n\n$|(?!\n)\p{C}/u.test(text);
  return Object.assign(new Scalar(text), isFragile && { type: Scalar.QUOTE_DOUBLE });
}
