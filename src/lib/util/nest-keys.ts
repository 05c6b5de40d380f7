// Turns flat keys into the nested mappings and lists from which `kv apply` makes the same keys.

export const LIST_STYLES = ["json", "numbered", "brackets"] as const;
/** How a list is stored: as one value, as the keys `name/0`, or as the keys `name[0]`. */
export type ListStyle = (typeof LIST_STYLES)[number];

export type NestedValue = Buffer | NestedValue[] | Mapping;
type Mapping = Map<string, NestedValue>;

interface Folder {
  readonly values: Map<string, Buffer>;
  readonly folders: Map<string, Folder>;
}

const BRACKETED_NAME = /^(.+)\[(0|[1-9]\d*)\]$/;

/** Ends a prefix with a slash, so that `app` does not select `apple`. The root is "". */
export function toFolderPrefix(name: string): string {
  return (name.endsWith("/") ? name : `${name}/`).replace(/^\/+/, "");
}

/**
 * Nests keys. Numbered keys become a list only if they count from 0 without a gap. With
 * `nestsMarkers`, a key such as `db/` is always the member "" of the mapping `db`.
 */
export function nestKeys(
  tree: ReadonlyMap<string, Buffer>,
  lists: ListStyle,
  nestsMarkers = false,
): NestedValue {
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
  return toMapping(root, lists, nestsMarkers);
}

function toMapping({ values, folders }: Folder, lists: ListStyle, nestsMarkers: boolean): Mapping {
  const members: Mapping = new Map(values);
  for (const [name, folder] of folders) {
    const mapping = toMapping(folder, lists, nestsMarkers);
    const ownValue = mapping.size === 1 && !nestsMarkers ? folder.values.get("") : undefined;
    const list = lists === "numbered" ? toList(mapping) : undefined;
    // A name keeps its final slash if it is the marker of an empty folder, or if a folder and a
    // value would otherwise have the same name.
    const hasSlash = ownValue !== undefined || values.has(name);
    members.set(hasSlash ? `${name}/` : name, ownValue ?? list ?? mapping);
  }
  if (lists === "brackets") joinBracketedItems(members);
  return members;
}

function toList(mapping: Mapping): NestedValue[] | undefined {
  const items = Array.from({ length: mapping.size }, (_, at) => mapping.get(String(at)));
  return items.every((item) => item !== undefined) ? items : undefined;
}

/** Replaces the members `name[0]`, `name[1]` and so on by the list `name`. */
function joinBracketedItems(members: Mapping): void {
  const groups = new Map<string, Mapping>();
  for (const [fullName, value] of members) {
    const [, name, position] = BRACKETED_NAME.exec(fullName) ?? [];
    if (name === undefined || position === undefined || members.has(name)) continue;
    groups.set(name, (groups.get(name) ?? new Map()).set(position, value));
  }
  for (const [name, items] of groups) {
    const list = toList(items);
    if (list === undefined) continue;
    for (const position of items.keys()) members.delete(`${name}[${position}]`);
    members.set(name, list);
  }
}
