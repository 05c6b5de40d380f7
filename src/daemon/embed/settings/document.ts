// The store keeps every scalar as text, so `8080` can be a port or a password. The schema decides:
// it first gets the text, and gets the value as JSON only where it has rejected the text.
import { isUtf8 } from "node:buffer";
import { isCoordinationKey, type KvPair, LOCK_FLAGS } from "../../../api/client/index.ts";
import { type ListStyle, type NestedValue, nestKeys } from "../../../lib/util/nest-keys.ts";
import {
  type Issue,
  runSchema,
  type SettingsDocument,
  type SettingsSchema,
  type Validation,
} from "./schema.ts";

/** Nests the entries under a prefix, without the keys of locks and the markers of folders. */
export function nestEntries(
  prefix: string,
  entries: readonly KvPair[],
  lists: ListStyle,
): NestedValue {
  const values = entries
    .filter((entry) => !isCoordinationKey(entry) && entry.flags !== LOCK_FLAGS)
    .filter(({ key, value }) => !key.endsWith("/") || value.length > 0)
    .map(({ key, value }) => [key.slice(prefix.length), value] as const);
  return nestKeys(new Map(values), lists);
}

/** Validates nested keys. The issues of a value cover each reading that the schema rejected. */
export async function validateTree<T>(
  tree: NestedValue,
  schema: SettingsSchema<T>,
): Promise<Validation<T>> {
  const rejected = new Map<string, readonly Issue[]>();
  for (;;) {
    const ambiguousPaths = new Set<string>();
    const document = mapLeaves(tree, "", (bytes, path) => {
      const readings = listReadings(bytes);
      if (rejected.has(path)) return readings.at(-1);
      if (readings.length > 1) ambiguousPaths.add(path);
      return readings[0];
    });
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

/** Returns the one or two values that stored bytes can stand for, with the default first. */
function listReadings(bytes: Buffer): readonly unknown[] {
  if (!isUtf8(bytes)) return [Buffer.from(bytes)];
  const text = bytes.toString();
  const parsed = tryParseJson(/^(true|false|null)$/i.test(text) ? text.toLowerCase() : text);
  if (Array.isArray(parsed)) return [parsed, text];
  const isRounded = Number.isInteger(parsed) && !Number.isSafeInteger(parsed);
  return parsed === undefined || isRounded ? [text] : [text, parsed];
}

function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
