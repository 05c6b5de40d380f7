import { Breadcrumbs } from "../../components.tsx";
import { buildHref } from "../../router.ts";
import { t } from "../../text.ts";

/** Encodes a key for the path of a request. */
export const encodeKey = (key: string): string => key.split("/").map(encodeURIComponent).join("/");

/** Returns the folder of a key or prefix, which is empty at the top level. */
export const getFolder = (key: string): string => key.slice(0, key.lastIndexOf("/") + 1);

export const buildKeyHref = (key: string): string => buildHref("kv", ...key.split("/"), "edit");

export const buildFolderHref = (folder: string): string =>
  folder === "" ? buildHref("kv") : buildHref("kv", ...folder.split("/"));

/** Returns the URL that offers to undo a change of the keys with a prefix. */
export const buildUndoHref = (prefix: string, change: string): string =>
  `${buildFolderHref(getFolder(prefix))}?${new URLSearchParams({ undo: change })}`;

export function KeyBreadcrumbs({ of }: { readonly of: string }) {
  const parts = of.split("/").filter((part) => part !== "");
  if (parts.length === 0) return null;
  const above = parts
    .slice(0, -1)
    .map((part, at): [string, string] => [
      part,
      buildFolderHref(`${parts.slice(0, at + 1).join("/")}/`),
    ]);
  return <Breadcrumbs of={[[t("keys"), buildHref("kv")], ...above]} />;
}
