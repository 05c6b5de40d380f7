export type Labels = Readonly<Record<string, string>>;

export interface Resources {
  readonly NanoCPUs?: number;
  readonly MemoryBytes?: number;
  readonly GenericResources?: readonly GenericResource[];
}
export interface GenericResource {
  readonly NamedResourceSpec?: { readonly Kind: string; readonly Value: string };
  readonly DiscreteResourceSpec?: { readonly Kind: string; readonly Value: number };
}

/** A label's value, or the reason why it is invalid. */
export type ParsedLabel<T> = { readonly value: T } | { readonly error: string };

export function parseWord<W extends string>(text: string, ...words: readonly W[]): ParsedLabel<W> {
  const value = words.find((word) => word === text.trim().toLowerCase());
  return value === undefined ? { error: `expected ${words.join(" or ")}` } : { value };
}

export function parseBooleanLabel(text: string): ParsedLabel<boolean> {
  return mapParsed(parseWord(text, "true", "false"), (word) => word === "true");
}

/** Converts a parsed value, and passes on an error. */
export function mapParsed<T, U>(parsed: ParsedLabel<T>, convert: (value: T) => U): ParsedLabel<U> {
  return "error" in parsed ? parsed : { value: convert(parsed.value) };
}
