/** A part of a help text: running text in one line, or an example whose lines stay as they are. */
export type HelpPart =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "example"; readonly lines: readonly string[] };

/**
 * Takes a help text apart. Blank lines separate the parts; those whose lines all begin with four
 * spaces are examples.
 */
export function partsOf(help: string): readonly HelpPart[] {
  return help
    .trim()
    .split(/\n\s*\n/)
    .map((part) => {
      const lines = part.split("\n");
      if (lines.every((line) => line.startsWith("    ")))
        return { kind: "example", lines: lines.map((line) => line.slice(4)) };
      return { kind: "text", text: lines.map((line) => line.trim()).join(" ") };
    });
}
