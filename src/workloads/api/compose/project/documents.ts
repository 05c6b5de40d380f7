import { posix } from "node:path";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getOwnEntry } from "../../../../lib/util/objects.ts";
import {
  createComposeError,
  type DiagnosticCollector,
  type SourceLocation,
} from "../diagnostics.ts";
import { type ComposeDialect, formatSpellingSuggestion } from "../schema/decoders.ts";
import {
  type ComposeDocument,
  type ComposeInclude,
  composeFileSchema,
  RESOURCE_SECTIONS,
} from "../schema/file.ts";
import type { ComposeService } from "../schema/service.ts";
import { attachSourceInfo, getKeyLocation, getSourceInfo } from "../schema/source-info.ts";
import { interpolateYamlDocument, type VariableScope } from "../syntax/interpolate.ts";
import { parseYamlInSteps } from "../syntax/yaml.ts";
import { inlineEnvAndLabelFiles, readDotEnv, readEnvFiles } from "./environment.ts";
import type { ProjectFileReader } from "./files.ts";
import { mergeMappings } from "./merge.ts";

/** Maximum number of Compose files in a project, counting each `include` and `extends`. */
const MAX_COMPOSE_FILES = 500;
/** Maximum length of a chain of `extends`, which the loader follows recursively. */
const MAX_EXTENDS_DEPTH = 100;

/** The context for loading the main project or an included project. */
interface Unit {
  /** The directory against which relative paths are resolved. */
  readonly directory: string;
  readonly scope: VariableScope;
  /** The files that include this project, directly or indirectly. */
  readonly ancestors: readonly string[];
}

/** Reads Compose files, resolves their `include` and `extends`, and merges them. */
export class ComposeDocumentLoader {
  /**
   * Variable scopes of included services and secrets, keyed by `SECTION.KEY`. Each included project
   * has its own `.env` file.
   */
  readonly includedScopes = new Map<string, VariableScope>();
  readonly #files: ProjectFileReader;
  readonly #dialect: ComposeDialect;
  readonly #diagnostics: DiagnosticCollector;
  /** Files that `extends` refers to, by scope and path. */
  readonly #baseDocuments = new Map<VariableScope, Map<string, ComposeDocument>>();
  #fileCount = 0;

  constructor(files: ProjectFileReader, dialect: ComposeDialect, diagnostics: DiagnosticCollector) {
    this.#files = files;
    this.#dialect = dialect;
    this.#diagnostics = diagnostics;
  }

  /**
   * Merges files, with later ones overriding earlier ones. Records invalid values, and rejects with
   * `ComposeError` if a file cannot be parsed at all.
   */
  async load(paths: readonly string[], at: SourceLocation, unit: Unit): Promise<ComposeDocument> {
    let merged: ComposeDocument = {};
    for (const path of paths) {
      if (unit.ancestors.includes(path))
        throw createComposeError(at, `${this.#files.getDisplayName(path)} includes itself`);
      for (const { include = [], ...own } of await this.#readFile(path, at, unit)) {
        const parent = { ...unit, ancestors: [...unit.ancestors, path] };
        const included = await this.#loadIncludes(include, parent);
        const visible = this.#merge(included, own);
        const extended = await mapServices(own, (key) => this.#extend(visible, key, unit, []));
        merged = this.#merge(this.#merge(merged, included), extended);
      }
    }
    return merged;
  }

  #merge<T extends object>(base: T, override: T): T {
    return mergeMappings(base, override, this.#dialect);
  }

  /**
   * Returns the YAML documents in a file. A file can contain several documents, separated by `---`.
   */
  async #readFile(path: string, at: SourceLocation, unit: Unit): Promise<ComposeDocument[]> {
    if (++this.#fileCount > MAX_COMPOSE_FILES)
      throw createComposeError(at, `a project can have at most ${MAX_COMPOSE_FILES} files`);
    const file = this.#files.getDisplayName(path);
    const text = await this.#files.readText(path, at);
    const documents = await this.#files.run(this.#decodeFile(file, text, unit));
    if (this.#dialect !== "stack") return documents;
    // docker stack reads env files before it merges Compose files, whereas docker compose reads
    // them after merging.
    const inline = (_key: string, service: ComposeService): Promise<ComposeService> =>
      inlineEnvAndLabelFiles(service, this.#files, unit.scope, "stack");
    const inlined: ComposeDocument[] = [];
    for (const document of documents) inlined.push(await mapServices(document, inline));
    return inlined;
  }

  *#decodeFile(file: string, text: string, unit: Unit): Generator<void, ComposeDocument[]> {
    const parsed = yield* parseYamlInSteps(file, text, this.#diagnostics);
    const trees = parsed.filter(({ kind }) => kind !== "empty");
    const context = {
      dialect: this.#dialect,
      diagnostics: this.#diagnostics,
      resolvePath: (relative: string) => this.#files.resolve(relative, unit.directory),
      isUpload: this.#files.host.isUpload === true,
      budget: this.#files.budget,
    };
    const documents: ComposeDocument[] = [];
    if (trees.length === 0 || trees.some(({ kind }) => kind !== "map"))
      throw createComposeError(
        { file, line: 1, path: "" },
        "a compose file is a mapping with services in it",
      );
    for (const tree of trees) {
      yield;
      context.budget.spendOn(tree, tree.at);
      yield;
      const interpolated = interpolateYamlDocument(tree, unit.scope);
      yield;
      context.budget.spendOn(interpolated, tree.at);
      yield;
      documents.push(composeFileSchema(interpolated, context));
      yield;
    }
    return documents;
  }

  async #loadIncludes(includes: readonly ComposeInclude[], parent: Unit): Promise<ComposeDocument> {
    let all: ComposeDocument = {};
    for (const include of includes) {
      const at = getKeyLocation(include);
      const directory = include.project_directory ?? posix.dirname(include.path[0] ?? "");
      const variables =
        include.env_file === undefined
          ? await readDotEnv(this.#files, directory, at, parent.scope)
          : await readEnvFiles(this.#files, include.env_file, at, parent.scope);
      const scope: VariableScope = {
        ...parent.scope,
        lookup: (name, use) => parent.scope.lookup(name, use) ?? getOwnEntry(variables, name),
      };
      const unit = { ...parent, directory, scope };
      const { name: _name, ...document } = await this.load(include.path, at, unit);
      this.#registerIncluded(document, all, scope);
      all = this.#merge(all, document);
    }
    return all;
  }

  /** Records the scope of included definitions, and reports those that conflict with others. */
  #registerIncluded(
    document: ComposeDocument,
    others: ComposeDocument,
    scope: VariableScope,
  ): void {
    for (const section of ["services", ...RESOURCE_SECTIONS] as const)
      for (const [key, definition] of Object.entries(document[section] ?? {})) {
        const id = `${section}.${key}`;
        if (!this.includedScopes.has(id)) this.includedScopes.set(id, scope);
        const other = getOwnEntry<object>(others[section], key);
        if (other === undefined || deepEqual(other, definition)) continue;
        const { file, line } = getKeyLocation(other);
        this.#diagnostics.error(getKeyLocation(definition), `is also defined at ${file}:${line}`);
      }
  }

  /** Returns a service merged with the service that it extends. */
  async #extend(
    document: ComposeDocument,
    key: string,
    unit: Unit,
    chain: readonly ComposeService[],
  ): Promise<ComposeService> {
    const service = getOwnEntry(document.services, key) ?? {};
    const { extends: base, ...own } = service;
    if (base === undefined) return service;
    const at = getKeyLocation(service, "extends");
    if (chain.includes(service) || chain.length > MAX_EXTENDS_DEPTH)
      throw createComposeError(at, `${key} extends itself, or too long a chain of services`);
    const source =
      base.file === undefined ? document : await this.#readBaseFile(base.file, at, unit);
    const names = Object.keys(source.services ?? {});
    if (!names.includes(base.service))
      throw createComposeError(
        at,
        `the service ${JSON.stringify(base.service)} is not defined${formatSpellingSuggestion(base.service, names)}`,
      );
    const inherited = await this.#extend(source, base.service, unit, [...chain, service]);
    this.#files.budget.spendOn(inherited, at);
    const merged = this.#merge(inherited, own);
    return attachSourceInfo(merged, { ...getSourceInfo(merged), at: getKeyLocation(service) });
  }

  async #readBaseFile(path: string, at: SourceLocation, unit: Unit): Promise<ComposeDocument> {
    const cache = this.#baseDocuments.get(unit.scope) ?? new Map<string, ComposeDocument>();
    this.#baseDocuments.set(unit.scope, cache);
    let document = cache.get(path);
    if (document === undefined) {
      const parts = await this.#readFile(path, at, { ...unit, directory: posix.dirname(path) });
      document = parts.reduce((base, override) => this.#merge(base, override));
      cache.set(path, document);
    }
    return document;
  }
}

export async function mapServices(
  document: ComposeDocument,
  transform: (key: string, service: ComposeService) => Promise<ComposeService>,
): Promise<ComposeDocument> {
  if (document.services === undefined) return document;
  const entries: [string, ComposeService][] = [];
  for (const [key, service] of Object.entries(document.services))
    entries.push([key, await transform(key, service)]);
  const services = attachSourceInfo(Object.fromEntries(entries), getSourceInfo(document.services));
  return { ...document, services };
}
