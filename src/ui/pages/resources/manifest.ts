import { parse } from "yaml";
import { formatYaml } from "../../editor/format-yaml.ts";

export function formatManifest(object: object): string {
  // Kubernetes reads YAML 1.1, in which strings such as `yes` need quotes.
  return formatYaml(object, { version: "1.1" });
}

/** Parses one object. Throws if the text is not valid YAML. */
export function parseManifest(text: string): unknown {
  return parse(text, {
    version: "1.1",
    // As in kubectl, an unquoted date or `10:30` stays a string.
    customTags: (tags) =>
      tags.filter(
        (each) =>
          typeof each === "string" || !(each.tag.endsWith(":timestamp") || each.format === "TIME"),
      ),
  });
}

/** Moves the values that are text to `stringData`, which is readable and means the same. */
export function decodeSecret({
  data = {},
  ...secret
}: {
  readonly data?: Record<string, string>;
}): object {
  const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
  const fields: { data?: object; stringData?: object } = {};
  for (const [key, base64] of Object.entries(data).sort(([a], [b]) => (a < b ? -1 : 1))) {
    try {
      const text = decoder.decode(Uint8Array.from(atob(base64), (byte) => byte.charCodeAt(0)));
      fields.stringData = { ...fields.stringData, [key]: text };
    } catch {
      fields.data = { ...fields.data, [key]: base64 };
    }
  }
  return { ...secret, ...fields };
}
