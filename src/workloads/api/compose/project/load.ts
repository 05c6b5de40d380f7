import { getOwnEntry } from "../../../../lib/util/objects.ts";
import { type Diagnostic, DiagnosticCollector } from "../diagnostics.ts";
import { type ComposeDialect, formatSpellingSuggestion } from "../schema/decoders.ts";
import type { ComposeDocument } from "../schema/file.ts";
import type { ComposeService } from "../schema/service.ts";
import { attachSourceInfo, getKeyLocation, getSourceInfo } from "../schema/source-info.ts";
import type { VariableScope } from "../syntax/interpolate.ts";
import type { ComposeServiceMap } from "./dependencies.ts";
import {
  checkProjectName,
  discoverProject,
  type ProjectOptions,
  type ProjectSource,
  splitList,
} from "./discover.ts";
import { ComposeDocumentLoader, mapServices } from "./documents.ts";
import { createVariableScope, inlineEnvAndLabelFiles } from "./environment.ts";
import { type ComposeLoaderHost, ProjectFileReader, UNKNOWN_SOURCE_LOCATION } from "./files.ts";
import { dedupeInSteps } from "./merge.ts";
import { reportInvalidImage, validateDocument } from "./validate.ts";

/** A valid, merged and interpolated set of Compose files. */
export interface ComposeProject extends ProjectSource {
  readonly dialect: ComposeDialect;
  /** The merged document. It contains only the services that the active profiles enable. */
  readonly document: ComposeDocument;
  readonly allServices: ComposeServiceMap;
  readonly warnings: readonly Diagnostic[];
  readonly files: ProjectFileReader;
  /**
   * Returns the variable scope of a definition such as `secrets.token`. A definition from an
   * included file can have additional variables.
   */
  readonly getScope: (definition: string) => VariableScope;
}

export interface ServiceSelection {
  readonly profiles?: readonly string[];
  /** Services that the user named. Their profiles are enabled too. */
  readonly services?: readonly string[];
}

/** Loads a project as docker compose does. Rejects with a `ComposeError` that lists all errors. */
export async function loadComposeProject(
  host: ComposeLoaderHost,
  options: ProjectOptions & ServiceSelection = {},
): Promise<ComposeProject> {
  const files = new ProjectFileReader(host);
  const diagnostics = new DiagnosticCollector();
  const source = await discoverProject(files, options, diagnostics);
  const scope = createVariableScope(source.variables, diagnostics);
  return loadProject({ files, source, scope, dialect: "compose", selection: options });
}

/** Returns a project's name without validating its services. */
export async function findProjectName(
  host: ComposeLoaderHost,
  options: ProjectOptions,
): Promise<string> {
  const name = options.name || host.env["COMPOSE_PROJECT_NAME"];
  if (name) return checkProjectName(name);
  return (await discoverProject(new ProjectFileReader(host), options, new DiagnosticCollector()))
    .name;
}

interface LoadRequest {
  readonly files: ProjectFileReader;
  readonly source: ProjectSource;
  readonly scope: VariableScope;
  readonly dialect: ComposeDialect;
  readonly selection?: ServiceSelection;
  /**
   * Reports undefined references and unsupported keys as warnings instead of errors, so that an
   * incomplete Compose file can be printed.
   */
  readonly isLenient?: boolean;
}

export async function loadProject(request: LoadRequest): Promise<ComposeProject> {
  const { files, source, scope, dialect, selection = {} } = request;
  const { diagnostics } = scope;
  const loader = new ComposeDocumentLoader(files, dialect, diagnostics);
  const unit = { directory: source.directory, scope, ancestors: [] };
  const merged =
    (await loader
      .load(source.paths, UNKNOWN_SOURCE_LOCATION, unit)
      .catch((e) => diagnostics.record(e))) ?? {};
  const allServices = merged.services ?? {};
  const profiles = selection.profiles?.length
    ? selection.profiles
    : splitList(scope.lookup("COMPOSE_PROFILES", UNKNOWN_SOURCE_LOCATION), ",");
  const services = selectEnabledServices(allServices, { ...selection, profiles }, diagnostics);
  for (const service of Object.values(services)) reportInvalidImage(service, diagnostics);
  // Stop here if there are errors, because the remaining checks would report misleading follow-up
  // errors.
  diagnostics.throwIfErrors();

  const getScope = (definition: string): VariableScope =>
    loader.includedScopes.get(definition) ?? scope;
  const document = await mapServices({ ...merged, services }, async (key, service) => {
    if (dialect === "stack") return service;
    const inlined = await inlineEnvAndLabelFiles(
      service,
      files,
      getScope(`services.${key}`),
      dialect,
    ).catch((error) => diagnostics.record(error));
    files.budget.spendOn(inlined, getKeyLocation(service));
    return files.run(removeDuplicates(inlined ?? service));
  });
  const findings = new DiagnosticCollector();
  validateDocument({ document, allServices, dialect, diagnostics: findings });
  for (const finding of findings.list())
    diagnostics.add(request.isLenient ? { ...finding, severity: "warning" } : finding);
  diagnostics.throwIfErrors();
  return {
    ...source,
    dialect,
    document,
    allServices,
    files,
    getScope,
    warnings: diagnostics.list(),
  };
}

function selectEnabledServices(
  all: ComposeServiceMap,
  { profiles = [], services = [] }: ServiceSelection,
  diagnostics: DiagnosticCollector,
): ComposeServiceMap {
  for (const key of services)
    if (getOwnEntry(all, key) === undefined && !diagnostics.hasErrors)
      diagnostics.error(
        UNKNOWN_SOURCE_LOCATION,
        `no such service: ${key}${formatSpellingSuggestion(key, Object.keys(all))}`,
      );
  const active = new Set([
    ...profiles,
    ...services.flatMap((key) => getOwnEntry(all, key)?.profiles ?? []),
  ]);
  const enabled = Object.entries(all).filter(
    ([, { profiles: own = [] }]) =>
      own.length === 0 || active.has("*") || own.some((profile) => active.has(profile)),
  );
  return attachSourceInfo(Object.fromEntries(enabled), getSourceInfo(all));
}

/**
 * Removes duplicate mounts and ports from a service, keeping the last occurrence. Mounts are
 * duplicates if they have the same target.
 */
function* removeDuplicates(service: ComposeService): Generator<void, ComposeService> {
  const lists: [string, unknown][] = [];
  for (const key of ["ports", "volumes", "secrets", "configs", "tmpfs"] as const) {
    const items = service[key];
    if (items !== undefined)
      lists.push([key, yield* dedupeInSteps<unknown>(key, items, "compose")]);
  }
  return { ...service, ...Object.fromEntries(lists) };
}
