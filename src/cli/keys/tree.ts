import { BadRequestError } from "../../lib/util/errors.ts";
import { LIST_STYLES, type ListStyle } from "../../lib/util/nest-keys.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";

export { type ListStyle, toFolderPrefix } from "../../lib/util/nest-keys.ts";

/** Values by the names of their keys, relative to a prefix. */
export type KeyTree = ReadonlyMap<string, Buffer>;

export const BINARY_TAG = "tag:yaml.org,2002:binary";

export const LAYER_LISTS_FLAG: FlagSpec = {
  name: "lists",
  kind: "string",
  help: "The value of -lists with which the folders were applied.",
};

/** Returns the value of `-lists`. Throws `BadRequestError` for an unknown one. */
export function parseListStyle(flags: FlagSet): ListStyle {
  const text = flags.has("lists") ? flags.string("lists") : "json";
  const style = LIST_STYLES.find((name) => name === text);
  if (style !== undefined) return style;
  throw new BadRequestError(`-lists must be json, numbered or brackets, not "${text}"`);
}

/** Throws `BadRequestError` unless a key can be applied from a tree, and exported to one. */
export function validateTreeKey(key: string): void {
  if (!/^$|^\/|[\p{Cc}\p{Cs}\ufffd]/u.test(key)) return;
  throw new BadRequestError(
    `Invalid key "${escapeToSingleLine(key)}": a name must be printable UTF-8, and cannot be empty or begin with /`,
  );
}
