import {
  type Client,
  HistoryClient,
  isSetting,
  KvClient,
  type RestoreChange,
} from "../../api/client/index.ts";
import { JsonSyntaxError, parseJsonFile } from "../../lib/util/encoding/json-parse.ts";
import { BadRequestError, ignoreOperationalError } from "../../lib/util/errors.ts";
import { CLIENT_FLAGS, MESSAGE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { type CommandContext, failCommand, runWithClient } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { FlagSet } from "../flags.ts";
import { createHiddenKeysError, findHiddenKeys } from "../hidden-by-acls.ts";
import { formatKeyCount } from "../history/common.ts";
import { fileExists, isDirectory, readFolder, readStdinText, readTextFile } from "../input.ts";
import { isReadOnlyRun } from "../plan.ts";
import { prepareRolloutWait, WAIT_FLAGS } from "../rollout-wait.ts";
import { INCOMPLETE_MARK_TITLE, removeIncompleteMarks } from "./incomplete-mark.ts";
import { parseSettingsDocument } from "./parse-document.ts";
import { parseKeyTree, type TreeOptions } from "./parse-tree.ts";
import { PLAN_FLAGS, runPlan, shouldHideValues } from "./run-plan.ts";
import type { SourceOptions } from "./source-file.ts";
import { type KeyTree, parseListStyle, toFolderPrefix, validateTreeKey } from "./tree.ts";
import { ALL_KEYS_FLAG } from "./whole-store.ts";

/** The keys of a source, and what it says about the keys that it lacks. */
interface Source {
  readonly entries: KeyTree;
  /** The start of the names of each list's items. Items that the source lacks are always deleted. */
  readonly itemPrefixes?: ReadonlySet<string>;
  /** The names of those lists. A list replaces the empty value that its bare name has left. */
  readonly listPaths?: ReadonlySet<string>;
  /** The files and folders that were skipped. Their keys are never deleted. */
  readonly skipped?: readonly string[];
}

export const kvApplyCommand: Command = {
  usage: "kv apply [options] PREFIX SOURCE",
  writes: true,
  argumentMessages: { hidesStray: shouldHideValues },
  help: "Writes the keys under a prefix from SOURCE, which is a YAML or JSON file, a folder with one file for each key, or - for standard input. Shows the difference and asks first. Existing keys keep their flags, and become permanent. If a key is locked, or changes after the difference was shown, writes nothing, and exits with 2. With -atomic=false, or if the apply needs several transactions, writes the other keys:\n\n    $ kvorum kv apply config/ config.yaml\n    $ kvorum kv apply -check -prune config/ config.yaml\n\nWith -document, PREFIX is one key, which gets the whole file as JSON:\n\n    $ kvorum kv apply -document shop/settings shop.yaml",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    ...PLAN_FLAGS,
    MESSAGE_FLAG,
    ALL_KEYS_FLAG,
    {
      name: "check",
      kind: "bool",
      help: "Like -dry-run, but exits with 2 if any key differs. Shows values only with -hide-values=false.",
    },
    {
      name: "document",
      kind: "bool",
      help: "Stores the file as JSON in one key, which keeps its types, names and order.",
    },
    {
      name: "empty-mapping",
      kind: "string",
      mayBeEmpty: true,
      help: "The value to store for {}, such as true for Traefik. By default, {} is an error.",
    },
    {
      name: "lists",
      kind: "string",
      help: "How to store a list: json (one value, the default), numbered (name/0) or brackets (name[0]).",
    },
    {
      name: "print",
      kind: "bool",
      help: "With -document, only prints the JSON that would be stored. Needs no agent.",
    },
    { name: "prune", kind: "bool", help: "Also deletes the keys that SOURCE does not have." },
    ...WAIT_FLAGS,
    { name: "yes", kind: "bool", help: "Applies without asking." },
  ],
  run: runWithClient("Error", async (client, flags, terminal) => {
    const [name = "", source = ""] = flags.rest;
    validateDocumentFlags(name, flags);
    if (flags.bool("print")) {
      terminal.print(await readDocument(source, { flags, terminal }));
      return 0;
    }
    const isReadOnly = isReadOnlyRun(flags);
    if (source === "-" && !isReadOnly && !flags.bool("yes"))
      return failCommand(terminal, "Error! To apply standard input, add -yes or -dry-run");
    const isDocument = flags.bool("document");
    const prefix = isDocument ? name.replace(/^\/+/, "") : toFolderPrefix(name);
    const content: Source = isDocument
      ? { entries: new Map([["", Buffer.from(await readDocument(source, { flags, terminal }))]]) }
      : await readTree(source, { flags, terminal });
    const { entries } = content;
    const tree = removeIncompleteMarks(entries);
    const isIncomplete = tree.size < entries.size;
    for (const path of tree.keys()) validateTreeKey(prefix + path);
    const history = new HistoryClient(client);
    if (!isReadOnly) await history.checkWriteAccess(prefix);
    await rejectOtherForm(client, prefix, isDocument);
    const fullPlan = await history.planApply(prefix || "/", tree, { prune: !isDocument });
    const getPath = ({ key }: RestoreChange): string => key.slice(prefix.length);
    const differences = fullPlan.changes.filter((change) => !isSkipped(getPath(change), content));
    const isPartOfList = (change: RestoreChange): boolean =>
      isListItem(getPath(change), content) ||
      (change.current?.value.length === 0 && content.listPaths?.has(getPath(change)) === true);
    const changes = differences.filter(
      (change) => change.action !== "delete" || flags.bool("prune") || isPartOfList(change),
    );
    const plan = { ...fullPlan, changes };
    if (isIncomplete && changes.some(({ action }) => action === "delete"))
      throw new BadRequestError(
        `Cannot prune, because the source is an export that was empty or lacked hidden keys. Omit -prune, or complete the source and remove its entry ${INCOMPLETE_MARK_TITLE}`,
      );
    const hidden = isReadOnly ? await findHiddenKeys(client, prefix) : undefined;
    if (hidden?.missingPermission) throw createHiddenKeysError(prefix);
    if (hidden !== undefined)
      terminal.error(
        `Warning: the token cannot read all keys under "${escapeToSingleLine(prefix)}", so hidden keys count as missing. Use a token that can, or a narrower prefix`,
      );
    const keptCount = differences.length - changes.length;
    if (keptCount > 0 && !isIncomplete)
      terminal.error(
        `Warning: the source lacks ${formatKeyCount(keptCount)} under ${escapeToSingleLine(prefix) || "/"}. To delete such keys, add -prune`,
      );
    const subject = { Kind: isDocument ? "key" : "prefix", Name: prefix } as const;
    const wait = await prepareRolloutWait(client, { flags, terminal }, subject);
    const code = await runPlan(plan, { flags, terminal, command: "apply", history });
    // A job that is repeated changes nothing, but must still fail while the rollout does.
    return code !== 0 || isReadOnly ? code : await wait([subject]);
  }),
};

function isSkipped(path: string, { skipped = [] }: Source): boolean {
  return skipped.some((name) => path === name || path.startsWith(`${name}/`));
}

/** Reports whether a key is an item of one of the source's lists, or a part of such an item. */
function isListItem(path: string, { itemPrefixes }: Source): boolean {
  const positions = path.matchAll(/(?<=\/)\d+(?=\/|$)|(?<=\[)\d+\](?=[/[]|$)/g);
  return [...positions].some(({ index }) => itemPrefixes?.has(path.slice(0, index)));
}

/**
 * Throws `BadRequestError` for a folder whose name is a document, or a document whose name is a
 * folder. The programs that read the stored form would not see the apply.
 */
async function rejectOtherForm(client: Client, prefix: string, isDocument: boolean): Promise<void> {
  const key = prefix.replace(/\/$/, "");
  if (key === "") return;
  const kv = new KvClient(client);
  const shown = escapeToSingleLine(key);
  // A token for one form may not cover the other.
  if (isDocument) {
    if (!(await hasSettings(kv, `${key}/`).catch(ignoreOperationalError))) return;
    throw new BadRequestError(
      `${shown} is a folder, and its readers would not see a document. Omit -document, choose another name, or first run: kvorum kv delete -recurse ${shown}/`,
    );
  }
  const stored = (await kv.get(key).catch(ignoreOperationalError))?.value;
  if (stored === undefined || !isJsonDocument(stored.value)) return;
  throw new BadRequestError(
    `${shown} is a document, and its readers would not see a folder. Add -document, or first delete the key ${shown}`,
  );
}

async function hasSettings(kv: KvClient, folder: string): Promise<boolean> {
  for await (const entries of kv.streamList(folder)) if (entries.some(isSetting)) return true;
  return false;
}

function isJsonDocument(value: Buffer): boolean {
  try {
    const parsed = parseJsonFile(value.toString());
    return typeof parsed === "object" && parsed !== null;
  } catch (error) {
    if (error instanceof JsonSyntaxError) return false;
    throw error;
  }
}

/** Throws `BadRequestError` for a key or an option that does not fit the chosen form. */
function validateDocumentFlags(key: string, flags: FlagSet): void {
  if (!flags.bool("document")) {
    if (flags.bool("print")) throw new BadRequestError("-print needs -document");
    return;
  }
  if (key.endsWith("/"))
    throw new BadRequestError(
      `A document is one key, so its name cannot end in /. Use a name such as ${escapeToSingleLine(key)}settings`,
    );
  if (flags.bool("prune") || flags.has("lists") || flags.has("empty-mapping"))
    throw new BadRequestError(
      "A document is replaced whole, so -prune, -lists and -empty-mapping do not apply",
    );
  if (flags.bool("print") && (flags.bool("check") || flags.bool("hide-values")))
    throw new BadRequestError(
      "-print shows all values and compares nothing, so omit -check and -hide-values",
    );
}

function createSourceOptions({ flags, terminal }: CommandContext): SourceOptions {
  return {
    hidesValues: shouldHideValues(flags, terminal),
    onWarning: (message) => terminal.error(`Warning: ${escapeToSingleLine(message)}`),
  };
}

function resolveSourcePath(source: string, { flags, terminal }: CommandContext): string {
  const path = source.replace(/^@/, "");
  // The user may have passed a file's content in place of its name, so the error must not quote it.
  if ((shouldHideValues(flags, terminal) || path.includes("\n")) && !fileExists(path))
    throw new BadRequestError(
      "Cannot find or open SOURCE. Pass the name of a file or folder, or - for standard input",
    );
  return path;
}

/** Returns a source as the text of one JSON value. */
async function readDocument(source: string, { flags, terminal }: CommandContext): Promise<string> {
  const options = createSourceOptions({ flags, terminal });
  if (source === "-")
    return parseSettingsDocument(await readStdinText(terminal), "standard input", options);
  const path = resolveSourcePath(source, { flags, terminal });
  if (await isDirectory(path))
    throw new BadRequestError(`${path} is a folder, but -document needs a YAML or JSON file`);
  return parseSettingsDocument(await readTextFile(path), path, options);
}

/** Reads the keys of a source, and warns of each file or folder that gives no key. */
async function readTree(source: string, { flags, terminal }: CommandContext): Promise<Source> {
  const itemPrefixes = new Set<string>();
  const listPaths = new Set<string>();
  const options: TreeOptions = {
    ...createSourceOptions({ flags, terminal }),
    lists: parseListStyle(flags),
    emptyMapping: flags.has("empty-mapping") ? flags.string("empty-mapping") : undefined,
    onList(path, itemPrefix) {
      listPaths.add(path);
      itemPrefixes.add(itemPrefix);
    },
  };
  const parse = (text: string, file: string): Source => ({
    entries: parseKeyTree(text, file, options),
    itemPrefixes,
    listPaths,
  });
  if (source === "-") return parse(await readStdinText(terminal), "standard input");
  const path = resolveSourcePath(source, { flags, terminal });
  if (!(await isDirectory(path))) return parse(await readTextFile(path), path);
  if (flags.has("lists") || flags.has("empty-mapping"))
    throw new BadRequestError(
      "A folder's files are stored whole, so -lists and -empty-mapping do not apply",
    );
  const { files, hidden } = await readFolder(path, (name, reason) =>
    terminal.error(`Warning: ${escapeToSingleLine(name)} gives no key, because ${reason}`),
  );
  // A failed checkout must not prune the whole prefix.
  if (files.size === 0) throw new BadRequestError(`${path} has no files`);
  return { entries: files, skipped: hidden };
}
