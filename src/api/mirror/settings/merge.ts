// Merges layers of settings. Objects merge, and every other value replaces the one below it.
import { SpelledNumber } from "../../../lib/util/encoding/spelled-json.ts";
import type { KeySnapshot } from "../key-snapshot.ts";
import { readDocument } from "./document.ts";
import { readFolder } from "./folder.ts";
import { createSettingsError } from "./invalid-settings.ts";
import { type Layer, listLayerEntries } from "./layers.ts";

/** Each listed value repeats its path, so long paths could multiply the size of a document. */
const MAX_PATH_LENGTH = 1_024;

type Mapping = Readonly<Record<string, unknown>>;

interface LayerContent {
  readonly layer: Layer;
  readonly value: unknown;
}

export interface MergedSettings {
  /**
   * An object, unless the only layer is a document with another JSON value. It can contain
   * `SpelledNumber`s, and a folder's `Buffer`s.
   */
  readonly value: unknown;
  /** The layers that exist, lowest first. */
  readonly contents: readonly LayerContent[];
}

/** A value that has no members to merge: a scalar, a list or an empty object. */
export interface SettingValue {
  readonly path: readonly string[];
  readonly value: unknown;
  readonly layer: Layer;
}

/** Throws `KvorumError` with code `config` if a layer is invalid, or is required and missing. */
export function mergeLayers(layers: readonly Layer[], snapshot: KeySnapshot): MergedSettings {
  const contents = layers.flatMap((layer) => readLayer(layer, snapshot) ?? []);
  // Such a value would replace all settings of the layers below it.
  const invalid = layers.length > 1 && contents.find(({ value }) => !isMapping(value));
  if (invalid) throw createSettingsError(`${invalid.layer.name}: a layer must be a JSON object`);
  const values = contents.map(({ value }) => value);
  return { value: values.length === 0 ? {} : mergeValues(values), contents };
}

function readLayer(layer: Layer, snapshot: KeySnapshot): LayerContent | undefined {
  const entries = listLayerEntries(layer, snapshot);
  const isFolder = layer.kind === "folder";
  if (entries.length > 0)
    return { layer, value: isFolder ? readFolder(layer, entries) : readDocument(layer, entries) };
  if (layer.isOptional) return undefined;
  throw createSettingsError(
    `${layer.name}: ${isFolder ? "the folder has no keys" : "no such key"}`,
  );
}

/** Merges the values that the layers have at one path, lowest first. */
function mergeValues(values: readonly unknown[]): unknown {
  const lastReplacing = values.findLastIndex((value) => !isMapping(value));
  const mappings = values.slice(lastReplacing + 1).filter(isMapping);
  if (mappings.length <= 1) return values.at(-1);
  const members = new Map<string, readonly unknown[]>();
  for (const mapping of mappings)
    for (const name of Object.keys(mapping))
      members.set(name, [...(members.get(name) ?? []), mapping[name]]);
  return Object.fromEntries(Array.from(members, ([name, each]) => [name, mergeValues(each)]));
}

/**
 * Yields the merged values in their order, each with the layer that it comes from. Throws
 * `KvorumError` with code `config` for a path that is too long.
 */
export function* listSettingValues(settings: MergedSettings): Generator<SettingValue> {
  for (const { path, value } of listLeaves(settings.value, [], 0)) {
    const layer = findOrigin(settings, path);
    if (layer !== undefined) yield { path, value, layer };
  }
}

function* listLeaves(
  value: unknown,
  path: readonly string[],
  pathLength: number,
): Generator<Omit<SettingValue, "layer">> {
  if (pathLength > MAX_PATH_LENGTH)
    throw createSettingsError(`the path of a value has more than ${MAX_PATH_LENGTH} characters`);
  if (!isMapping(value)) return yield { path, value };
  const names = Object.keys(value);
  if (names.length === 0 && path.length > 0) yield { path, value };
  const separatorLength = path.length === 0 ? 0 : 1;
  for (const name of names)
    yield* listLeaves(value[name], [...path, name], pathLength + separatorLength + name.length);
}

/** Returns the highest layer that sets a path, or replaces one of its parents. */
export function findOrigin(
  { contents }: MergedSettings,
  path: readonly string[],
): Layer | undefined {
  return contents.findLast(({ value }) => decidesPath(value, path))?.layer;
}

function decidesPath(root: unknown, path: readonly string[]): boolean {
  let value = root;
  for (const name of path) {
    if (!isMapping(value)) return true;
    if (!Object.hasOwn(value, name)) return false;
    value = value[name];
  }
  return true;
}

function isMapping(value: unknown): value is Mapping {
  if (typeof value !== "object" || value === null) return false;
  return !Array.isArray(value) && !Buffer.isBuffer(value) && !(value instanceof SpelledNumber);
}
