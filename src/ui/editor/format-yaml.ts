import { Document, visit } from "yaml";

interface YamlFormat {
  readonly version?: "1.1";
  /** Sorts keys, so that a diff ignores their order. */
  readonly sortMapEntries?: boolean;
}

/** Formats a value for an editor, so that parsing the text returns every string unchanged. */
export function formatYaml(value: object, format: YamlFormat): string {
  const document = new Document(value, { ...format, aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_key, node) {
      // In a block without text, the parser would take the spaces for indentation.
      if (typeof node.value === "string" && node.value.trim() === "") node.type = "QUOTE_DOUBLE";
    },
  });
  // When the library splits a quoted string, a line of one space turns into a backslash.
  return document.toString({
    lineWidth: 0,
    doubleQuotedMinMultiLineLength: Number.POSITIVE_INFINITY,
  });
}
