// Checks of names and values before a key is written.

/** Reports whether a URL can name a key. Browsers and the agent remove such parts from a path. */
export function isAddressable(key: string): boolean {
  const parts = key.replace(/\/$/, "").split("/");
  return parts.every((part) => !["", ".", ".."].includes(part));
}

/** Parses JSON, which may start with a byte order mark. */
export function parseJson(text: string): { readonly value: unknown } | { readonly error: string } {
  try {
    return { value: JSON.parse(text.replace(/^\uFEFF/, "")) };
  } catch (error) {
    return { error: (error as SyntaxError).message };
  }
}

/** Returns the syntax error that an edit brings into a JSON document, if it does. */
export function findJsonError(key: string, before: string, after: string): string | undefined {
  const earlier = parseJson(before);
  const wasDocument = "value" in earlier && typeof earlier.value === "object" && !!earlier.value;
  if (!wasDocument && !/\.json$/i.test(key)) return undefined;
  const parsed = parseJson(after);
  return "error" in parsed ? parsed.error : undefined;
}
