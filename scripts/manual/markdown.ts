/** Escapes text for a table cell by removing newlines and escaping pipes. */
export function cell(text: string): string {
  return text.replace(/\s*\n\s*/g, " ").replaceAll("|", "\\|");
}

/** Returns the lines of a Markdown table. Cells must already be escaped. */
export function table(
  heads: readonly string[],
  rows: readonly (readonly string[])[],
): readonly string[] {
  return [heads, heads.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`);
}

/** Joins the paragraphs that are not empty. */
export function joinParagraphs(paragraphs: readonly string[]): string {
  return `${paragraphs.filter(Boolean).join("\n\n")}\n`;
}

/** Returns a line such as `Label: a, b.`, or an empty string if there are no items. */
export function formatLabeledList(label: string, items: readonly string[]): string {
  return items.length === 0 ? "" : `${label}: ${items.join(", ")}.`;
}

/** Returns the link target of a heading on the same page. */
export function toAnchor(heading: string): string {
  const anchor = heading
    .toLowerCase()
    .replace(/[^\w -]/g, "")
    .replaceAll(" ", "-");
  return `#${anchor}`;
}
