// Translates secrets and configs.
import { scrypt } from "node:crypto";
import { promisify } from "node:util";
import { getOwnEntry, omitEmpty } from "../../../../lib/util/objects.ts";
import {
  type ContainerSpec,
  type Labels,
  ROUTE_SECRET_LABELS,
  type SecretSpec,
} from "../../../../model/workload/index.ts";
import { createComposeError } from "../diagnostics.ts";
import type { ComposeProject } from "../project/load.ts";
import type { ComposeFileSource } from "../schema/file.ts";
import { getKeyLocation } from "../schema/source-info.ts";
import {
  getResourceName,
  isExternalResource,
  type ServiceTranslationContext,
  toObjectName,
  withProjectLabel,
} from "./context.ts";
import { getServiceLabels } from "./service-labels.ts";

export type SecretOrConfigSection = "secrets" | "configs";
/** The names of secrets and configs in the cluster, by their keys in the file. */
export type SecretAndConfigNames = Readonly<
  Record<SecretOrConfigSection, ReadonlyMap<string, string>>
>;

const VERSION_BYTES = 5;
/**
 * Maximum length of the base name, which leaves room for the version suffix within the 64-character
 * limit.
 */
const MAX_BASE_NAME_LENGTH = 52;

/**
 * Builds a secret or config that the project manages. In the compose dialect, the object's name
 * ends in a hash of its contents, so that changing the contents replaces the tasks that use the
 * object.
 */
export async function buildSecretOrConfigSpec(
  project: ComposeProject,
  section: SecretOrConfigSection,
  key: string,
): Promise<SecretSpec | undefined> {
  const source = getOwnEntry(project.document[section], key) ?? {};
  if (isExternalResource(source)) return undefined;
  const name = getResourceName(project, key, source);
  const { driver, driver_opts: Options, template_driver: templating } = source;
  if (driver !== undefined && section === "configs")
    throw createComposeError(
      getKeyLocation(source, "driver"),
      "not supported: only secrets have drivers",
    );
  const contents = {
    ...(driver === undefined
      ? {
          Data: Buffer.from(await readData(project, `${section}.${key}`, source)).toString(
            "base64",
          ),
        }
      : { Driver: { Name: driver, ...omitEmpty({ Options }) } }),
    ...(templating ? { Templating: { Name: templating } } : {}),
  };
  const Name =
    project.dialect === "stack"
      ? name
      : `${toObjectName(name, MAX_BASE_NAME_LENGTH)}-${await hashContents(name, contents)}`;
  return { Name, Labels: withProjectLabel(project, source.labels), ...contents };
}

/**
 * Hashes the contents with scrypt. The hash becomes part of the secret's name, which is visible to
 * callers who cannot read the secret, so it must be expensive to brute-force.
 */
async function hashContents(name: string, contents: object): Promise<string> {
  const derive = promisify<string, string, number, Buffer>(scrypt);
  return (await derive(JSON.stringify(contents), name, VERSION_BYTES)).toString("hex");
}

async function readData(
  project: ComposeProject,
  definition: string,
  source: ComposeFileSource,
): Promise<Uint8Array> {
  const { file, content, environment } = source;
  if ([file, content, environment].filter((each) => each !== undefined).length !== 1)
    throw createComposeError(
      getKeyLocation(source),
      "requires exactly one of file, content, environment and external",
    );
  if (file !== undefined) return project.files.readBytes(file, getKeyLocation(source, "file"));
  const at = getKeyLocation(source, "environment");
  const text = content ?? project.getScope(definition).lookup(environment ?? "", at);
  if (text === undefined) throw createComposeError(at, `the variable ${environment} is not set`);
  return Buffer.from(text);
}

/** Builds a container's secret and config references. The leader resolves their names to IDs. */
export function buildSecretAndConfigRefs(
  { project, service }: ServiceTranslationContext,
  names: SecretAndConfigNames,
): Pick<ContainerSpec, "Secrets" | "Configs"> {
  const list = (section: SecretOrConfigSection) =>
    (service[section] ?? [])
      .map(({ source, target = source, uid = "0", gid = "0", mode = 0o444 }) => ({
        name:
          names[section].get(source) ??
          getResourceName(project, source, getOwnEntry(project.document[section], source) ?? {}),
        File: { Name: target, UID: uid, GID: gid, Mode: mode },
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  return omitEmpty({
    Secrets: list("secrets").map(({ name, File }) => ({ File, SecretID: "", SecretName: name })),
    Configs: list("configs").map(({ name, File }) => ({ File, ConfigID: "", ConfigName: name })),
  });
}

/** Returns the secrets that a service's route labels name. */
export function listRouteSecrets(context: ServiceTranslationContext): readonly string[] {
  const labels = getServiceLabels(context);
  return ROUTE_SECRET_LABELS.flatMap((label) => labels[label]?.trim() || []);
}

/** Returns the route labels that name a secret of the project, with its name in the cluster. */
export function resolveRouteSecrets(
  context: ServiceTranslationContext,
  names: SecretAndConfigNames,
): Labels {
  const { project } = context;
  const labels = getServiceLabels(context);
  return Object.fromEntries(
    ROUTE_SECRET_LABELS.flatMap((label) => {
      const key = labels[label]?.trim() ?? "";
      const source = getOwnEntry(project.document.secrets, key);
      if (source === undefined) return [];
      return [[label, names.secrets.get(key) ?? getResourceName(project, key, source)]];
    }),
  );
}
