import { isImageReference } from "../../../../lib/util/image-reference.ts";
import { getOwnEntry, isRecord } from "../../../../lib/util/objects.ts";
import type { DiagnosticCollector, SourceLocation } from "../diagnostics.ts";
import { type ComposeDialect, formatSpellingSuggestion } from "../schema/decoders.ts";
import type { ComposeDocument, ResourceSection } from "../schema/file.ts";
import type { ComposeService } from "../schema/service.ts";
import { getKeyLocation, getSourceInfo } from "../schema/source-info.ts";
import { type ComposeServiceMap, listDependencies, sortByDependencies } from "./dependencies.ts";

interface Validation {
  /** The project's document, without the services that the active profiles do not enable. */
  readonly document: ComposeDocument;
  readonly allServices: ComposeServiceMap;
  readonly dialect: ComposeDialect;
  readonly diagnostics: DiagnosticCollector;
}

/** Reports the problems that become visible only after the files have been merged. */
export function validateDocument(validation: Validation): void {
  const { document, dialect, diagnostics } = validation;
  const services = document.services ?? {};
  reportUnsupportedKeys(document, diagnostics);
  for (const [key, service] of Object.entries(services)) {
    if (!/^[\w.-]+$/.test(key))
      diagnostics.error(
        getKeyLocation(service),
        "a service name can have letters, digits, -, _ and .",
      );
    checkImage(service, validation);
    checkDependencies(service, validation);
    for (const reference of listResourceReferences(service)) checkReference(reference, validation);
  }
  sortByDependencies(services, Object.keys(services), dialect, diagnostics);
}

function reportUnsupportedKeys(value: unknown, diagnostics: DiagnosticCollector): void {
  if (typeof value !== "object" || value === null) return;
  for (const child of Object.values(value)) reportUnsupportedKeys(child, diagnostics);
  for (const { at, unsupported } of getSourceInfo(value).keys.values()) {
    if (unsupported === undefined) continue;
    const { action, reason, value: content } = unsupported;
    if (action === "accept" || isNeutral(content)) continue;
    if (action === "refuse") diagnostics.error(at, `not supported: ${reason}`);
    else diagnostics.warn(at, `ignored: ${reason}`);
  }
}

/** Reports whether a value leaves a feature disabled, such as `false` or `{}`. */
function isNeutral(value: unknown): boolean {
  if (isRecord(value) || Array.isArray(value)) return Object.keys(value).length === 0;
  return value === false || value === "";
}

export function reportInvalidImage(
  service: ComposeService,
  diagnostics: DiagnosticCollector,
): void {
  const { image = "" } = service;
  if (image === "" || isImageReference(image)) return;
  const lowercase = image.replace(/^[^:]*/, (name) => name.toLowerCase());
  const advice = isImageReference(lowercase) ? `; did you mean ${JSON.stringify(lowercase)}?` : "";
  const location = getKeyLocation(service, "image");
  diagnostics.error(location, `invalid image name ${JSON.stringify(image)}${advice}`);
}

function checkImage(service: ComposeService, { dialect, diagnostics }: Validation): void {
  if (service.image || service.build !== undefined) return;
  diagnostics.error(
    getKeyLocation(service, "image"),
    dialect === "stack"
      ? "image is required, because a stack runs only prebuilt images; kvorum compose up can build one"
      : "image or build is required",
  );
}

function checkDependencies(service: ComposeService, validation: Validation): void {
  const { document, allServices, dialect, diagnostics } = validation;
  const dependencies = listDependencies(service, dialect);
  for (const { key, isRequired, at } of dependencies) {
    if (!isRequired || getOwnEntry(document.services, key) !== undefined) continue;
    const profiles = getOwnEntry(allServices, key)?.profiles;
    diagnostics.error(
      at,
      profiles === undefined
        ? `the service ${JSON.stringify(key)} is not defined${formatSpellingSuggestion(key, Object.keys(allServices))}`
        : `the service ${key} is disabled; enable the profile ${profiles.join(" or ")}`,
    );
  }
  const honored = new Set(dependencies.map(({ key }) => key));
  if (Object.keys(service.depends_on ?? {}).some((key) => !honored.has(key)))
    diagnostics.warn(
      getKeyLocation(service, "depends_on"),
      "ignored: docker stack does not apply it, unlike docker compose; add a condition to wait",
    );
}

export interface ResourceReference {
  readonly section: ResourceSection;
  readonly key: string;
  readonly at: SourceLocation;
}

/** Lists the networks, volumes, secrets and configs that a service names. */
export function listResourceReferences(service: ComposeService): ResourceReference[] {
  const { networks = {}, volumes = [], secrets = [], configs = [] } = service;
  const toReference =
    (section: ResourceSection) =>
    (item: { readonly source?: string }): ResourceReference => ({
      section,
      key: item.source ?? "",
      at: getKeyLocation(item),
    });
  return [
    ...Object.keys(networks).map(
      (key): ResourceReference => ({ section: "networks", key, at: getKeyLocation(networks, key) }),
    ),
    ...volumes
      .filter(({ type, source }) => type === "volume" && source)
      .map(toReference("volumes")),
    ...secrets.map(toReference("secrets")),
    ...configs.map(toReference("configs")),
  ];
}

function checkReference({ section, key, at }: ResourceReference, validation: Validation): void {
  const defined = Object.keys(validation.document[section] ?? {});
  if (defined.includes(key) || (section === "networks" && key === "default")) return;
  validation.diagnostics.error(
    at,
    `${JSON.stringify(key)} is not among the ${section} at the top of the file${formatSpellingSuggestion(key, defined)}`,
  );
}
