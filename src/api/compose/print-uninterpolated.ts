import { stringify } from "yaml";
import { Diagnostics } from "./diagnostics.ts";
import { resolveComposePaths } from "./project/discover.ts";
import { type ComposeHost, NO_LOCATION, ProjectFiles } from "./project/files.ts";
import { mergeMappings } from "./project/merge.ts";
import { isMapping } from "./schema/origins.ts";
import { parseYaml, toPlainValue } from "./syntax/yaml.ts";

/**
 * Merges files without expanding their variables. Values that contain variables cannot be decoded,
 * so the result keeps the syntax of the files. Rejects with `ComposeError` for invalid YAML.
 */
export async function formatUninterpolated(
  host: ComposeHost,
  names: readonly string[],
): Promise<string> {
  const files = new ProjectFiles(host);
  const diagnostics = new Diagnostics();
  let merged: object = {};
  for (const path of resolveComposePaths(files, names)) {
    const text = await files.readText(path, NO_LOCATION);
    for (const document of parseYaml(files.getDisplayName(path), text, diagnostics).map(
      toPlainValue,
    ))
      if (isMapping(document)) merged = mergeMappings(merged, document, "stack");
  }
  diagnostics.throwIfErrors();
  return stringify(merged, { sortMapEntries: true });
}
