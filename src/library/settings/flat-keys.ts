// The store keeps every scalar as text, so `8080` can be a port or a password. The schema decides:
// it gets the second reading of a value only where it has rejected the first.
import { isCoordinationKey, type KvPair, LOCK_FLAGS } from "../../api/client/index.ts";
import {
  type ListStyle,
  type NestedValue,
  nestKeys,
  toFolderPrefix,
} from "../../lib/util/nest-keys.ts";
import type { SettingsLayout } from "./layout.ts";
import { type ReadingChooser, readValue } from "./readings.ts";
import {
  type Issue,
  runSchema,
  type SettingsDocument,
  type SettingsSchema,
  type Validation,
} from "./schema.ts";

/** Describes settings that have one key for each value. */
export function createFlatLayout(folder: string, lists: ListStyle): SettingsLayout {
  const prefix = toFolderPrefix(folder);
  return {
    prefix,
    requiredKeys: [],
    includes: isSetting,
    validate(values, schema) {
      const names = Array.from(
        values,
        ([key, value]) => [key.slice(prefix.length), value] as const,
      );
      return validateLosslessly(nestKeys(new Map(names), lists), schema);
    },
    locate: (path) => prefix + path,
  };
}

/** Returns false for the keys of locks and the markers of folders. */
export function isSetting(entry: KvPair): boolean {
  if (isCoordinationKey(entry) || entry.flags === LOCK_FLAGS) return false;
  return !entry.key.endsWith("/") || entry.value.length > 0;
}

/**
 * Validates nested keys. A schema such as `catch` replaces a reading instead of rejecting it, so a
 * key's text is used wherever the result keeps only that reading.
 */
async function validateLosslessly<T>(
  tree: NestedValue,
  schema: SettingsSchema<T>,
): Promise<Validation<T>> {
  const result = await validateTree(tree, schema, []);
  if (!("value" in result) || schema["~standard"] === undefined) return result;
  const lost = listLostPaths(tree, result.value);
  if (lost.length === 0) return result;
  const withText = await validateTree(tree, schema, lost);
  if (!("value" in withText)) return result;
  const stillLost = new Set(listLostPaths(tree, withText.value));
  const recovered = lost.filter((path) => !stillLost.has(path));
  return recovered.length === 0 ? result : validateTree(tree, schema, recovered);
}

/** Lists the paths of stored numbers and booleans that the schema's `output` did not preserve. */
function listLostPaths(tree: NestedValue, output: unknown): string[] {
  const paths: string[] = [];
  const compare: ReadingChooser = (path, { first: text, second: value, isExact }) => {
    const found = path.split("/").reduce((parent, name) => Object(parent)[name], output);
    // `1` and `0` also stand for booleans.
    const asNumber = typeof found === "boolean" ? Number(found) : found;
    if (isExact && found !== text && asNumber !== Number(value)) paths.push(path);
    return text;
  };
  mapLeaves(tree, "", (bytes, path) => readValue(bytes, path, compare));
  return paths;
}

/**
 * Runs a schema on nested keys. A value that prints as its text is offered before the text, except
 * at `textPaths`. A union reports its issues at its own path, so each part that remains invalid
 * starts over with the text first.
 */
async function validateTree<T>(
  tree: NestedValue,
  schema: SettingsSchema<T>,
  textPaths: readonly string[],
): Promise<Validation<T>> {
  const textFirstPaths = new Set(textPaths);
  const prefersText = (path: string): boolean =>
    textFirstPaths.has(path) ||
    (path !== "" && prefersText(path.slice(0, Math.max(0, path.lastIndexOf("/")))));
  for (;;) {
    const result = await tryReadings(tree, schema, prefersText);
    if ("value" in result || schema["~standard"] === undefined) return result;
    const remaining = result.issues.filter(({ path }) => !prefersText(path));
    if (remaining.length === 0) return result;
    for (const { path } of remaining) textFirstPaths.add(path);
  }
}

/** Runs a schema. The issues of a value cover each reading that the schema rejected. */
async function tryReadings<T>(
  tree: NestedValue,
  schema: SettingsSchema<T>,
  prefersText: (path: string) => boolean,
): Promise<Validation<T>> {
  const rejected = new Map<string, readonly Issue[]>();
  for (;;) {
    const ambiguousPaths = new Set<string>();
    const choose: ReadingChooser = (path, { first, second, forFunction = first, isExact }) => {
      if (schema["~standard"] === undefined) return forFunction;
      if (second === undefined) return first;
      const [preferred, other] = isExact && !prefersText(path) ? [second, first] : [first, second];
      if (rejected.has(path)) return other;
      ambiguousPaths.add(path);
      return preferred;
    };
    const document = mapLeaves(tree, "", (bytes, path) => readValue(bytes, path, choose));
    const result = await runSchema(schema, document as SettingsDocument);
    if ("value" in result) return result;
    const retried = result.issues.filter(({ path }) => path !== "" && ambiguousPaths.has(path));
    if (retried.length === 0)
      return { ...result, issues: result.issues.map((issue) => addEarlierIssues(issue, rejected)) };
    for (const issue of retried)
      rejected.set(issue.path, [...(rejected.get(issue.path) ?? []), issue]);
  }
}

function addEarlierIssues(issue: Issue, rejected: ReadonlyMap<string, readonly Issue[]>): Issue {
  const messages = (rejected.get(issue.path) ?? []).map(({ message }) => message);
  const others = messages.filter((message) => message !== issue.message);
  if (others.length === 0) return issue;
  return { ...issue, message: `${issue.message} (read as another type: ${others.join(", ")})` };
}

function mapLeaves(
  node: NestedValue,
  path: string,
  read: (bytes: Buffer, path: string) => unknown,
): unknown {
  if (Buffer.isBuffer(node)) return read(node, path);
  const mapChild = (child: NestedValue, name: string | number): unknown =>
    mapLeaves(child, path === "" ? String(name) : `${path}/${name}`, read);
  if (Array.isArray(node)) return node.map(mapChild);
  return Object.fromEntries([...node].map(([name, child]) => [name, mapChild(child, name)]));
}
