import { BadRequestError } from "../../lib/util/errors.ts";
import { escapeToSingleLine } from "../escape.ts";

/** Values by the names of their keys, relative to a prefix. */
export type KeyTree = ReadonlyMap<string, Buffer>;

export const BINARY_TAG = "tag:yaml.org,2002:binary";

/** Ends a prefix with a slash, so that `app` does not select `apple`. The root is "". */
export function toFolderPrefix(name: string): string {
  return (name.endsWith("/") ? name : `${name}/`).replace(/^\/+/, "");
}

/** Throws `BadRequestError` unless a key can be applied from a tree, and exported to one. */
export function validateTreeKey(key: string): void {
  if (!/^$|^\/|[\p{Cc}\p{Cs}\ufffd]/u.test(key)) return;
  throw new BadRequestError(
    `Invalid key "${escapeToSingleLine(key)}": a name must be printable UTF-8, and cannot be empty or begin with /`,
  );
}
