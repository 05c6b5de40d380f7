// Exports a prefix in the forms that `kv apply` reads.
import { isUtf8 } from "node:buffer";
import { Document, Pair, Scalar, YAMLMap } from "yaml";
import { type Client, isCoordinationKey, KvClient } from "../../api/client/index.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import type { CommandContext } from "../command-helpers.ts";
import { escapeControlCharacters } from "../escape.ts";
import { requireCompleteList } from "../hidden-by-acls.ts";
import { formatKeyCount } from "../history/common.ts";
import { writeOutputFolder } from "../output-file.ts";
import { BINARY_TAG, type KeyTree, toFolderPrefix, validateTreeKey } from "./tree.ts";

interface Folder {
  readonly values: Map<string, Buffer>;
  readonly folders: Map<string, Folder>;
}

export async function exportTree(
  client: Client,
  { flags, terminal }: CommandContext,
): Promise<number> {
  const format = flags.string("format");
  const directory = flags.string("output-dir");
  if (directory === "" ? format !== "yaml" && format !== "json-tree" : format !== "")
    throw new BadRequestError("Specify one of -format=yaml, -format=json-tree and -output-dir=DIR");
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
  // `kv apply -prune` deletes every key that an export lacks.
  await requireCompleteList(client, prefix, tree.size);
  if (tree.size === 0) throw new KvorumError("not-found", `No keys to export under "${prefix}"`);
  if (directory === "")
    terminal.write(format === "yaml" ? formatYamlTree(tree) : formatJsonTree(tree));
  else {
    for (const path of tree.keys()) validateFilePath(path, tree);
    await writeOutputFolder(directory, tree);
  }
  if (counts.omitted > 0)
    terminal.error(`Omitted ${formatKeyCount(counts.omitted)} of sessions and semaphores`);
  if (counts.withMetadata > 0)
    terminal.error(
      `Omitted the flags or lifetimes of ${formatKeyCount(counts.withMetadata)}, which only the default format has`,
    );
  return 0;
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

export function formatYamlTree(tree: KeyTree): string {
  const document = new Document(toYamlMap(nestKeys(tree)), { schema: "failsafe" });
  return escapeControlCharacters(document.toString({ lineWidth: 0, doubleQuotedAsJSON: true }));
}

export function formatJsonTree(tree: KeyTree): string {
  for (const [path, value] of tree)
    if (!isUtf8(value))
      throw new BadRequestError(`JSON cannot hold the binary value of "${path}". Use -format=yaml`);
  return `${escapeControlCharacters(JSON.stringify(toJsonObject(nestKeys(tree)), undefined, 2))}\n`;
}

function nestKeys(tree: KeyTree): Folder {
  const root: Folder = { values: new Map(), folders: new Map() };
  for (const [path, value] of tree) {
    const names = path.split("/");
    let folder = root;
    for (const name of names.slice(0, -1)) {
      const child = folder.folders.get(name) ?? { values: new Map(), folders: new Map() };
      folder.folders.set(name, child);
      folder = child;
    }
    folder.values.set(names.at(-1) ?? "", value);
  }
  return root;
}

/** Lists a folder's members. A subfolder that has the name of a value gets a trailing slash. */
function* listMembers({ values, folders }: Folder): Generator<readonly [string, Buffer | Folder]> {
  yield* values;
  for (const [name, folder] of folders) yield [values.has(name) ? `${name}/` : name, folder];
}

function toJsonObject(folder: Folder): object {
  const members = Array.from(listMembers(folder), ([name, member]) => [
    name,
    "folders" in member ? toJsonObject(member) : member.toString(),
  ]);
  return Object.fromEntries(members);
}

function toYamlMap(folder: Folder): YAMLMap {
  const map = new YAMLMap();
  for (const [name, member] of listMembers(folder))
    map.items.push(
      new Pair(toYamlText(name), "folders" in member ? toYamlMap(member) : toYamlValue(member)),
    );
  return map;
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
