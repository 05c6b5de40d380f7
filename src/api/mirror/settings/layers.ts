import { BadRequestError } from "../../../lib/util/errors.ts";
import type { ListStyle } from "../../../lib/util/nest-keys.ts";
import { isSetting, type KvPair } from "../../client/index.ts";
import { type KeySelection, type KeySnapshot, trimLeadingSlashes } from "../key-snapshot.ts";

const MAX_LAYERS = 16;
const OPTIONAL_MARK = "optional:";

/** One source of settings: a key with a JSON document, or a folder with a key for each value. */
export interface Layer {
  readonly kind: "document" | "folder";
  /** The document's key, or the folder's prefix. */
  readonly name: string;
  /** Whether the layer may be missing. It must still be readable. */
  readonly isOptional: boolean;
  /** How a folder stores lists. */
  readonly lists: ListStyle;
  /** What to do if the name is stored in the other form, in the terms of the caller's interface. */
  readonly otherFormAdvice: string;
}

/**
 * Parses layers, lowest first. A name that ends in a slash is a folder, and one that begins with
 * `optional:` may be missing. Throws `BadRequestError`.
 */
export function parseLayers(names: readonly string[], lists: ListStyle = "json"): readonly Layer[] {
  if (names.length === 0 || names.length > MAX_LAYERS)
    throw new BadRequestError(`Settings need 1 to ${MAX_LAYERS} layers, not ${names.length}`);
  const layers = names.map((name, at) => parseLayer(name, at + 1, lists));
  const repeated = layers.find(({ name }, at) => layers.findIndex((it) => it.name === name) < at);
  if (repeated !== undefined)
    throw new BadRequestError(`The layer ${repeated.name} is named twice. Remove one of the two`);
  return layers;
}

function parseLayer(text: string, position: number, lists: ListStyle): Layer {
  if (typeof text !== "string") throw new BadRequestError(`Layer ${position} must be a string`);
  const isOptional = text.startsWith(OPTIONAL_MARK);
  const name = trimLeadingSlashes(isOptional ? text.slice(OPTIONAL_MARK.length) : text);
  // An unset variable in "$APP/" must not select every key of the store.
  if (name === "")
    throw new BadRequestError(`Layer ${position} has an empty name. Name a key or a folder`);
  if (name.endsWith("/"))
    return { kind: "folder", name, isOptional, lists, otherFormAdvice: "Omit the final slash" };
  return { kind: "document", name, isOptional, lists, otherFormAdvice: "Add a final slash" };
}

export function selectLayerKeys(layers: readonly Layer[]): KeySelection {
  const listNames = (kind: Layer["kind"]): readonly string[] =>
    layers.filter((layer) => layer.kind === kind).map(({ name }) => name);
  return { keys: listNames("document"), folders: listNames("folder") };
}

/** Lists the entries that affect a layer. Keys below a document do, because they make it invalid. */
export function listLayerEntries({ kind, name }: Layer, snapshot: KeySnapshot): readonly KvPair[] {
  if (kind === "folder") return snapshot.list(name).filter(isSetting);
  const document = snapshot.get(name);
  return [...(document ? [document] : []), ...snapshot.list(`${name}/`).filter(isSetting)];
}

/** Names the place of a value in a layer, for a message. */
export function formatLocation({ kind, name }: Layer, path: readonly string[]): string {
  return kind === "document" && path.length > 0
    ? `${name} at ${path.join("/")}`
    : name + path.join("/");
}
