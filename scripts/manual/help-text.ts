/** A section of help text: a paragraph joined into one line, or a verbatim example. */
export type HelpPart =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "example"; readonly lines: readonly string[] };

/** Splits help text at blank lines. Sections indented by four spaces are examples. */
export function parseHelpText(help: string): readonly HelpPart[] {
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
