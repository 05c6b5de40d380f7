// Keeps values out of the log. A word of a template is not a value.
const WORD = /[\p{L}\p{N}]+/gu;
/** A shorter word occurs by chance within other words, so it is hidden only as a whole word. */
const MIN_FRAGMENT_LENGTH = 4;
const HIDDEN = "***";

export type Mask = (text: string) => string;

interface MaskSources {
  readonly values: readonly (Buffer | string)[];
  readonly templates: readonly string[];
  /** If set, only words of these names are hidden, so that the rest of a message stays readable. */
  readonly names?: readonly string[];
}

/** Returns a function that hides the words of values, in any case. */
export function createMask({ values, templates, names }: MaskSources): Mask {
  const texts = values.map((value) => value.toString().toLowerCase());
  const valueWords = collectWords(texts);
  const templateWords = collectWords(templates);
  const nameWords = names && collectWords([...names, ...names.map(decodePercentEscapes)]);
  const isHidden = (word: string): boolean => {
    if (templateWords.has(word) || nameWords?.has(word) === false) return false;
    if (word.length < MIN_FRAGMENT_LENGTH) return valueWords.has(word);
    return texts.some((text) => text.includes(word));
  };
  return (text) => {
    // An error can quote a name as a part of a URL.
    const plain = names === undefined ? text : decodePercentEscapes(text);
    return plain.replace(WORD, (word) => (isHidden(word.toLowerCase()) ? HIDDEN : word));
  };
}

function collectWords(texts: readonly string[]): ReadonlySet<string> {
  return new Set(texts.flatMap((text) => text.toLowerCase().match(WORD) ?? []));
}

function decodePercentEscapes(text: string): string {
  return text.replace(/(?:%[0-9A-F]{2})+/g, (escapes) =>
    Buffer.from(escapes.replaceAll("%", ""), "hex").toString(),
  );
}
