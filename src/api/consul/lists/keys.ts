import { byteStringToUtf8, EMPTY_BYTES, utf8ToByteString } from "../../../lib/util/byte-string.ts";
import { parseReadOptions, readFromBackend } from "../reads.ts";
import type { UiListHandler } from "./row.ts";

const SEPARATOR = utf8ToByteString("/");

/**
 * Lists the keys and subdirectories directly under a prefix. A search covers all keys below the
 * prefix.
 */
export const listKeyRows: UiListHandler = async (call, context) => {
  const under = call.query.get("under");
  const separator = call.query.get("search") === "" ? SEPARATOR : EMPTY_BYTES;
  const { value, meta } = await readFromBackend(call, context, "KV.Keys", {
    prefix: utf8ToByteString(under),
    separator,
    options: parseReadOptions(call, context),
  });
  const names = value.map(byteStringToUtf8).filter((key) => key !== under);
  // Directories come first. Each group keeps the store's order.
  const ordered = [
    ...names.filter((key) => key.endsWith("/")),
    ...names.filter((key) => !key.endsWith("/")),
  ];
  return {
    meta,
    isSorted: true,
    rows: ordered.map((key) => ({
      order: key,
      status: "none",
      search: () => key.slice(under.length),
      toJson: () => ({ Key: key, Name: key.slice(under.length) }),
    })),
  };
};
