import { parse } from "yaml";
import type { ServiceSpec } from "../../model/workload/index.ts";
import { formatYaml } from "../editor/format-yaml.ts";
import { t } from "../text.ts";

/** Formats specs as one document, with each service under its name. */
export function formatSpecs(specs: readonly ServiceSpec[], { sortKeys = false } = {}): string {
  // The name and the owner identify a service, so they cannot be edited.
  const entries = specs.map(({ Name, Namespace: _namespace, Owner: _owner, ...settings }) => [
    Name,
    settings,
  ]);
  return formatYaml(Object.fromEntries(entries), { sortMapEntries: sortKeys });
}

/**
 * Parses an edited document, which must have the same services as `originals`. Throws if it does
 * not, or is not valid YAML. The agent validates the settings.
 */
export function parseSpecs(
  text: string,
  originals: readonly ServiceSpec[],
): readonly ServiceSpec[] {
  const edited = new Map(Object.entries<Partial<ServiceSpec> | null>(parse(text) ?? {}));
  const names = originals.map(({ Name }) => Name);
  const hasTemplate = (name: string): boolean => edited.get(name)?.TaskTemplate instanceof Object;
  if (edited.size !== names.length || !names.every(hasTemplate))
    throw new Error(t("specServicesDiffer", { names: names.join(", ") }));
  return originals.map(({ Name }) => ({ ...edited.get(Name), Name }) as ServiceSpec);
}
