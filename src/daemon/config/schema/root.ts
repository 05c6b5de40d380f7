import { SETTINGS } from "../table/index.ts";
import { type Keys, type Kind, object } from "./kinds.ts";

interface Section extends Map<string, Kind | Section> {}

/** Every key that a configuration file may have. */
export const ROOT: Keys = keysIn(sections());

function sections(): Section {
  const root: Section = new Map();
  for (const { key, kind } of SETTINGS) {
    const path = key.split(".");
    const name = path.pop() ?? "";
    let section = root;
    for (const part of path) {
      const inner = section.get(part) ?? new Map<string, Kind | Section>();
      section.set(part, inner);
      section = inner as Section; // a key is never a section as well
    }
    section.set(name, kind);
  }
  return root;
}

function keysIn(section: Section): Keys {
  const kinds = new Map(
    [...section].map(([name, kind]): [string, Kind] => {
      if (!(kind instanceof Map)) return [name, kind];
      const inner = keysIn(kind);
      return [name, object(() => inner)];
    }),
  );
  return { kinds, aliases: new Map() };
}
