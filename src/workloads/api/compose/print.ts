import { stringify } from "yaml";
import { formatDuration } from "../../../lib/util/duration.ts";
import { getOwnEntry, isRecord } from "../../../lib/util/objects.ts";
import { DiagnosticCollector } from "./diagnostics.ts";
import { listDependencies } from "./project/dependencies.ts";
import { resolveComposePaths } from "./project/discover.ts";
import {
  type ComposeLoaderHost,
  ProjectFileReader,
  UNKNOWN_SOURCE_LOCATION,
} from "./project/files.ts";
import type { ComposeProject } from "./project/load.ts";
import { mergeMappings } from "./project/merge.ts";
import { listResourceReferences } from "./project/validate.ts";
import { RESOURCE_SECTIONS } from "./schema/file.ts";
import type { ComposeService } from "./schema/service.ts";
import { getSourceInfo } from "./schema/source-info.ts";
import { parseYaml, toPlainValue } from "./syntax/yaml.ts";
import { getResourceName } from "./translate/context.ts";

const DURATIONS = new Set([
  "interval",
  "timeout",
  "start_period",
  "start_interval",
  "stop_grace_period",
  "delay",
  "monitor",
  "window",
]);
/** Numbers that docker compose prints as strings. */
const QUOTED_NUMBERS = /^(published|memory|size|shm_size|mem_limit|mem_reservation|memswap_limit)$/;

/**
 * Serializes a project as one Compose file, with files merged, variables interpolated and short
 * syntax expanded. A stack omits the keys that it ignores.
 */
export function formatProject(project: ComposeProject, format: "yaml" | "json"): string {
  const isCompose = project.dialect === "compose";
  const document = isCompose ? normalizeDocument(project) : project.document;
  const plain = toComposeSyntax(document, "", isCompose);
  return format === "json"
    ? `${JSON.stringify(plain, undefined, 2)}\n`
    : stringify(plain, { aliasDuplicateObjects: false, sortMapEntries: true, version: "1.1" });
}

/**
 * Makes names and defaults explicit and omits unused resources, as `docker compose config` does.
 */
function normalizeDocument(project: ComposeProject): object {
  const services = Object.entries(project.document.services ?? {}).map(
    ([key, service]) => [key, normalizeService(service)] as const,
  );
  const references = services.flatMap(([, service]) => listResourceReferences(service));
  const sections = RESOURCE_SECTIONS.flatMap((section) => {
    const entries = references
      .filter((reference) => reference.section === section)
      .map(({ key }) => {
        const definition = getOwnEntry(project.document[section], key) ?? {};
        return [key, { ...definition, name: getResourceName(project, key, definition) }];
      });
    return entries.length === 0 ? [] : [[section, Object.fromEntries(entries)]];
  });
  return {
    name: project.name,
    services: Object.fromEntries(services),
    ...Object.fromEntries(sections),
  };
}

function normalizeService(service: ComposeService): ComposeService {
  const dependencies = listDependencies(service, "compose").map(
    ({ key, condition, isRequired }) => [
      key,
      { ...getOwnEntry(service.depends_on, key), condition, required: isRequired },
    ],
  );
  const usesDefault = !service.network_mode && Object.keys(service.networks ?? {}).length === 0;
  return {
    ...service,
    ...(usesDefault ? { networks: { default: {} } } : {}),
    ...(dependencies.length === 0 ? {} : { depends_on: Object.fromEntries(dependencies) }),
  };
}

function toComposeSyntax(value: unknown, key: string, isCompose: boolean): unknown {
  if (typeof value === "string") return value.replaceAll("$", "$$$$");
  if (typeof value === "number") {
    if (DURATIONS.has(key)) return formatDuration(BigInt(value));
    if (isCompose && key === "mode") return `0${value.toString(8)}`;
    return isCompose && QUOTED_NUMBERS.test(key) ? String(value) : value;
  }
  if (Array.isArray(value)) return value.map((item) => toComposeSyntax(item, "", isCompose));
  if (!isRecord(value)) return value;
  const ignored = [...getSourceInfo(value).keys].flatMap(([name, { unsupported }]) =>
    isCompose && unsupported !== undefined ? [[name, unsupported.value] as const] : [],
  );
  return Object.fromEntries(
    [...Object.entries(value), ...ignored].map(([name, each]) => [
      name,
      toComposeSyntax(each, name, isCompose),
    ]),
  );
}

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
