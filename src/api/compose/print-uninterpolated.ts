import { stringify } from "yaml";
import { isRecord } from "../../lib/util/objects.ts";
import { DiagnosticCollector } from "./diagnostics.ts";
import { resolveComposePaths } from "./project/discover.ts";
import {
  type ComposeLoaderHost,
  ProjectFileReader,
  UNKNOWN_SOURCE_LOCATION,
} from "./project/files.ts";
import { mergeMappings } from "./project/merge.ts";
import { parseYaml, toPlainValue } from "./syntax/yaml.ts";

/**
 * Merges files without expanding their variables. Values that contain variables cannot be decoded,
 * so the result keeps the syntax of the files. Rejects with `ComposeError` for invalid YAML.
 */
export async function formatUninterpolatedProject(
  host: ComposeLoaderHost,
  names: readonly string[],
): Promise<string> {
  const files = new ProjectFileReader(host);
  const diagnostics = new DiagnosticCollector();
  let merged: object = {};
  for (const path of resolveComposePaths(files, names)) {
    const text = await files.readText(path, UNKNOWN_SOURCE_LOCATION);
    for (const document of parseYaml(files.getDisplayName(path), text, diagnostics).map(
      toPlainValue,
    ))
      if (isRecord(document)) merged = mergeMappings(merged, document, "stack");
  }
  diagnostics.throwIfErrors();
  return stringify(merged, { sortMapEntries: true });
}
