// Lets a page describe an option, a parameter or a status once, and only name it elsewhere.

export interface Definition {
  /** How the manual refers to it, such as `-format`. */
  readonly name: string;
  /** The whole description in Markdown, including the name. */
  readonly text: string;
}

/** A shorter description is easier to read again than to look up. */
const MIN_LINKED_LENGTH = 80;

/** Remembers where a page has described each long definition, so that it can link to that place. */
export class DefinitionIndex {
  readonly #targetsByText = new Map<string, string>();

  /**
   * Splits the definitions of the section at `target` into those that it must describe, and links
   * to those that an earlier section has described.
   */
  split(
    list: readonly Definition[],
    target: string,
  ): { readonly own: readonly Definition[]; readonly links: readonly string[] } {
    const own: Definition[] = [];
    const links: string[] = [];
    for (const definition of list) {
      const earlier = this.#targetsByText.get(definition.text);
      if (earlier === undefined) own.push(definition);
      else links.push(formatLink(definition, earlier));
    }
    for (const { text } of own)
      if (text.length >= MIN_LINKED_LENGTH) this.#targetsByText.set(text, target);
    return { own, links };
  }
}

/**
 * Returns the definitions that at least `minCount` lists contain, sorted by name. If a name has
 * several meanings, one of them is shared only if it accounts for most of the uses.
 */
export function findShared(
  lists: readonly (readonly Definition[])[],
  minCount: number,
): readonly Definition[] {
  const uses = lists.flatMap(omitDuplicates);
  const shared = omitDuplicates(uses).filter(({ name, text }) => {
    const usesOfName = uses.filter((use) => use.name === name);
    const count = usesOfName.filter((use) => use.text === text).length;
    return count >= minCount && count > usesOfName.length / 2;
  });
  return shared.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function omitDuplicates(list: readonly Definition[]): readonly Definition[] {
  return [...new Map(list.map((definition) => [definition.text, definition])).values()];
}

export function contains(list: readonly Definition[], { text }: Definition): boolean {
  return list.some((each) => each.text === text);
}

export function subtract(
  list: readonly Definition[],
  excluded: readonly Definition[],
): readonly Definition[] {
  return list.filter((definition) => !contains(excluded, definition));
}

export function formatDefinitions(list: readonly Definition[]): string {
  return list.map(({ text }) => `- ${text.replace(/\s*\n\s*/g, " ")}`).join("\n");
}

/** Returns a link for each definition that is among `shared`, which is described at `target`. */
export function linkShared(
  list: readonly Definition[],
  shared: readonly Definition[],
  target: string,
): readonly string[] {
  return list
    .filter((definition) => contains(shared, definition))
    .map((definition) => formatLink(definition, target));
}

function formatLink({ name }: Definition, target: string): string {
  return `[\`${name}\`](${target})`;
}
