import { getOwnEntry } from "../../../../lib/util/objects.ts";
import { ComposeError, DiagnosticCollector, type SourceLocation } from "../diagnostics.ts";
import type { ComposeDialect } from "../schema/decoders.ts";
import type { ComposeService } from "../schema/service.ts";
import {
  attachSourceInfo,
  getKeyLocation,
  getSourceInfo,
  type KeySourceInfo,
} from "../schema/source-info.ts";
import { type EnvEntries, parseEnvFile, parseRawEnvFile } from "../syntax/env-file.ts";
import type { VariableScope } from "../syntax/interpolate.ts";
import type { EnvVariableMap, ProjectFileReader } from "./files.ts";

export function createVariableScope(
  variables: EnvVariableMap,
  diagnostics: DiagnosticCollector,
): VariableScope {
  return { lookup: (name) => getOwnEntry(variables, name), diagnostics };
}

/** Reads env files such as `.env`. Later files override earlier ones. */
export async function readEnvFiles(
  files: ProjectFileReader,
  paths: readonly string[],
  at: SourceLocation,
  scope: VariableScope,
): Promise<EnvVariableMap> {
  const variables = new Map<string, string>();
  const lookup: VariableScope["lookup"] = (name, use) =>
    scope.lookup(name, use) ?? variables.get(name);
  for (const path of paths) {
    const text = await files.readText(path, at);
    const entries = parseEnvFile(files.getDisplayName(path), text, { ...scope, lookup });
    for (const [name, { value }] of entries) variables.set(name, value);
  }
  return Object.fromEntries(variables);
}

/** Reads a directory's `.env`, if it has one. */
export async function readDotEnv(
  files: ProjectFileReader,
  directory: string,
  at: SourceLocation,
  scope: VariableScope,
): Promise<EnvVariableMap> {
  const path = files.resolve(".env", directory);
  return readEnvFiles(files, (await files.exists(path, at)) ? [path] : [], at, scope);
}

/**
 * Replaces a service's `env_file` and `label_file` with their contents, because the nodes cannot
 * read the client's files. A variable that is listed without a value is looked up in `scope`.
 */
export async function inlineEnvAndLabelFiles(
  service: ComposeService,
  files: ProjectFileReader,
  scope: VariableScope,
  dialect: ComposeDialect,
): Promise<ComposeService> {
  const { env_file: envFiles = [], label_file: labelFiles = [], ...rest } = service;
  const { environment = {}, labels = {} } = service;
  const own = Object.entries(environment).map(
    ([name, value]) =>
      [name, value ?? scope.lookup(name, getKeyLocation(environment, name)) ?? null] as const,
  );
  const resolved = attachSourceInfo(Object.fromEntries(own), getSourceInfo(environment));
  const variables = new Map<string, { readonly value: string; readonly at: SourceLocation }>();
  const fileScope: VariableScope = {
    ...scope,
    lookup: (name, at) =>
      scope.lookup(name, at) ?? getOwnEntry(resolved, name) ?? variables.get(name)?.value,
  };
  for (const entry of envFiles) {
    const at = getKeyLocation(entry);
    if (entry.required === false && !(await files.exists(entry.path, at))) continue;
    const text = await files.readText(entry.path, at);
    const name = files.getDisplayName(entry.path);
    const isRaw = entry.format === "raw";
    const entries =
      isRaw || dialect === "compose"
        ? (isRaw ? parseRawEnvFile : parseEnvFile)(name, text, fileScope)
        : parseStackEnvFile(name, text, fileScope);
    for (const [variable, found] of entries) variables.set(variable, found);
  }
  let allLabels = labels;
  for (const path of labelFiles.toReversed()) {
    const text = await files.readText(path, getKeyLocation(service, "label_file"));
    allLabels = addEntries(allLabels, parseEnvFile(files.getDisplayName(path), text, scope));
  }
  return {
    ...rest,
    ...(own.length + variables.size === 0 && service.environment === undefined
      ? {}
      : { environment: addEntries(resolved, variables) }),
    ...(labelFiles.length === 0 ? {} : { labels: allLabels }),
  };
}

/** Adds entries to a decoded mapping, skipping keys that already have a value. */
function addEntries<T extends string | null>(
  mapping: Readonly<Record<string, T>>,
  entries: EnvEntries,
): Readonly<Record<string, T | string>> {
  const { at, keys } = getSourceInfo(mapping);
  const added = [...entries].filter(([name]) => (getOwnEntry(mapping, name) ?? null) === null);
  const addedKeys = added.map(([name, entry]): [string, KeySourceInfo] => [name, { at: entry.at }]);
  return attachSourceInfo(
    { ...mapping, ...Object.fromEntries(added.map(([name, { value }]) => [name, value])) },
    { at, keys: new Map([...keys, ...addedKeys]) },
  );
}

/**
 * Parses an env file as docker stack does, and warns about each line that docker compose would
 * parse differently. If docker stack would reject the file, falls back to the docker compose rules.
 */
function parseStackEnvFile(file: string, text: string, scope: VariableScope): EnvEntries {
  let entries: EnvEntries;
  try {
    entries = parseRawEnvFile(file, text, scope);
  } catch (error) {
    if (!(error instanceof ComposeError)) throw error;
    for (const at of error.diagnostics)
      scope.diagnostics.warn(
        { ...at, path: "environment" },
        "docker stack would reject this line, so the file is read as docker compose reads it",
      );
    return parseEnvFile(file, text, scope);
  }
  const ignoredDiagnostics = new DiagnosticCollector();
  const composeEntries = ignoredDiagnostics.attempt(() =>
    parseEnvFile(file, text, { ...scope, diagnostics: ignoredDiagnostics }),
  );
  for (const [name, { value, at }] of entries)
    if (composeEntries !== undefined && composeEntries.get(name)?.value !== value)
      scope.diagnostics.warn(
        { ...at, path: `environment.${name}` },
        "the value is taken literally; docker compose would interpret its quotes, comment, variables or spaces",
      );
  return entries;
}
