import { getOwnEntry } from "../../../../lib/util/objects.ts";
import type { NetworkSpec, SecretSpec, ServiceSpec } from "../../../../model/workload/index.ts";
import { type Diagnostic, DiagnosticCollector, type SourceLocation } from "../diagnostics.ts";
import { sortByDependencies } from "../project/dependencies.ts";
import type { ComposeProject } from "../project/load.ts";
import type { ComposeService } from "../schema/service.ts";
import { getKeyLocation } from "../schema/source-info.ts";
import { getResourceName, isExternalResource, type ServiceTranslationContext } from "./context.ts";
import {
  buildNetworkSpec,
  getNetworkKeys,
  getNetworkName,
  PREDEFINED_NETWORKS,
} from "./networks.ts";
import {
  buildSecretOrConfigSpec,
  listRouteSecrets,
  type SecretOrConfigSection,
} from "./secrets-configs.ts";
import { buildServiceSpec } from "./service.ts";

/** An object to deploy, with its location in the Compose files. */
interface SpecWithLocation<Spec> {
  readonly spec: Spec;
  readonly at: SourceLocation;
}

export interface TranslatedService extends SpecWithLocation<ServiceSpec> {
  /** Why the project's files that the service mounts are not copied to other nodes. */
  readonly pinReason?: string;
  readonly key: string;
  readonly service: ComposeService;
}

/** A project in the workload model. It does not depend on the state of a cluster. */
export interface TranslatedProject {
  readonly project: ComposeProject;
  /** The services in dependency order: each service comes after its dependencies. */
  readonly services: readonly TranslatedService[];
  readonly networks: readonly SpecWithLocation<NetworkSpec>[];
  readonly secrets: readonly SpecWithLocation<SecretSpec>[];
  readonly configs: readonly SpecWithLocation<SecretSpec>[];
  /** Networks that must already exist. */
  readonly externalNetworks: readonly { readonly name: string; readonly at: SourceLocation }[];
  /** The warnings from loading and translating the project. */
  readonly warnings: readonly Diagnostic[];
}

export interface TranslateOptions {
  /** The services to translate, together with their dependencies. Defaults to all. */
  readonly services?: readonly string[];
  readonly skipsDependencies?: boolean;
  /** Numbers of replicas that override those in the files. */
  readonly scale?: ReadonlyMap<string, number>;
  /**
   * Skips secrets and configs, so that a project can be validated even if their files do not exist.
   */
  readonly skipsData?: boolean;
}

/** Translates a project. Rejects with a `ComposeError` that lists all errors. */
export async function translateProject(
  project: ComposeProject,
  options: TranslateOptions = {},
): Promise<TranslatedProject> {
  const diagnostics = new DiagnosticCollector();
  for (const warning of project.warnings) diagnostics.add(warning);
  const contexts = selectServices(project, options, diagnostics);
  const translateSection = (section: SecretOrConfigSection) =>
    translateData(project, section, options.skipsData ? [] : contexts, diagnostics);
  const secrets = await translateSection("secrets");
  const configs = await translateSection("configs");
  const toNames = (all: typeof secrets) =>
    new Map([...all].map(([key, { spec }]) => [key, spec.Name]));
  const names = { secrets: toNames(secrets), configs: toNames(configs) };
  const services: TranslatedService[] = [];
  for (const context of contexts) {
    const { key, service } = context;
    try {
      const spec = await buildServiceSpec(context, names, options.scale?.get(key));
      services.push({ key, service, spec, at: getKeyLocation(service) });
    } catch (error) {
      diagnostics.record(error);
    }
  }
  const networks = translateNetworks(project, contexts, diagnostics);
  diagnostics.throwIfErrors();
  return {
    project,
    services,
    ...networks,
    secrets: [...secrets.values()],
    configs: [...configs.values()],
    warnings: diagnostics.list(),
  };
}

function selectServices(
  project: ComposeProject,
  { services: named = [], skipsDependencies = false }: TranslateOptions,
  diagnostics: DiagnosticCollector,
): ServiceTranslationContext[] {
  const all = project.document.services ?? {};
  const roots = named.length === 0 ? Object.keys(all).sort() : named;
  return sortByDependencies(all, roots, project.dialect, diagnostics)
    .filter((key) => !skipsDependencies || roots.includes(key))
    .map((key) => ({ project, key, service: getOwnEntry(all, key) ?? {}, diagnostics }));
}

/**
 * Translates the secrets or configs that the services use. For a stack, unused secrets and configs
 * are translated too.
 */
async function translateData(
  project: ComposeProject,
  section: SecretOrConfigSection,
  contexts: readonly ServiceTranslationContext[],
  diagnostics: DiagnosticCollector,
): Promise<Map<string, SpecWithLocation<SecretSpec>>> {
  const used = new Set(
    contexts.flatMap((context) => [
      ...(context.service[section] ?? []).map(({ source }) => source),
      ...(section === "secrets" ? listRouteSecrets(context) : []),
    ]),
  );
  const createsAll = project.dialect === "stack" && contexts.length > 0;
  const translated = new Map<string, SpecWithLocation<SecretSpec>>();
  for (const [key, definition] of Object.entries(project.document[section] ?? {})) {
    if (!used.has(key) && !createsAll) continue;
    const spec = await buildSecretOrConfigSpec(project, section, key).catch((error) =>
      diagnostics.record(error),
    );
    if (spec !== undefined) translated.set(key, { spec, at: getKeyLocation(definition) });
  }
  return translated;
}

function translateNetworks(
  project: ComposeProject,
  contexts: readonly ServiceTranslationContext[],
  diagnostics: DiagnosticCollector,
): Pick<TranslatedProject, "networks" | "externalNetworks"> {
  const keys = contexts.flatMap(
    (context) => diagnostics.attempt(() => getNetworkKeys(context)) ?? [],
  );
  const networks = new Map<string, SpecWithLocation<NetworkSpec>>();
  const externalNetworks: TranslatedProject["externalNetworks"][number][] = [];
  for (const key of [...new Set(keys)].sort()) {
    const definition = getOwnEntry(project.document.networks, key);
    const at = getKeyLocation(definition ?? project.document);
    const name = getNetworkName(project, key);
    if (PREDEFINED_NETWORKS.includes(name)) continue;
    if (name !== getResourceName(project, key, definition ?? {}))
      diagnostics.warn(
        at,
        `the network is named ${name}, because the names of cluster networks are DNS labels`,
      );
    if (isExternalResource(definition ?? {})) externalNetworks.push({ name, at });
    else networks.set(name, { spec: buildNetworkSpec(project, key, diagnostics), at });
  }
  return { networks: [...networks.values()], externalNetworks };
}
