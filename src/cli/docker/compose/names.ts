import type { Stack } from "./load.ts";
import { createComposeError } from "./values.ts";

/** Label that holds the name of the stack that a resource belongs to. */
export const STACK_NAMESPACE_LABEL = "com.docker.stack.namespace";

type Section = "networks" | "volumes" | "secrets" | "configs";

interface Named {
  readonly name?: string;
  readonly external?: { readonly name?: string } | boolean;
}

/**
 * Returns a resource's name in the cluster. The key is prefixed with the stack name unless the
 * resource is external or explicitly named.
 */
export function getClusterResourceName(
  stack: string,
  key: string,
  { name, external }: Named,
): string {
  const old = typeof external === "object" ? external.name : undefined;
  return name ?? old ?? (isExternal({ external: external ?? false }) ? key : `${stack}_${key}`);
}

/** Reports whether a resource is managed outside the stack. */
export function isExternal({ external = false }: Named): boolean {
  return external !== false;
}

/** Returns the top-level definition that a service references. Throws if it is not defined. */
export function resolveComposeReference<S extends Section>(
  { compose, locate: placeOf }: Stack,
  service: string,
  section: S,
  key: string,
): NonNullable<NonNullable<Stack["compose"][S]>[string]> {
  const found = compose[section]?.[key];
  if (found === undefined)
    throw createComposeError(
      placeOf("services", service, section, key),
      `${JSON.stringify(key)} is not among the ${section} at the top of the file`,
    );
  return found as NonNullable<NonNullable<Stack["compose"][S]>[string]>;
}

/** Adds the stack label to a set of labels. Labels without a value become empty strings. */
export function buildStackLabels(
  stack: string,
  labels: Readonly<Record<string, string | null>> = {},
): Record<string, string> {
  return { ...toStringMap(labels), [STACK_NAMESPACE_LABEL]: stack };
}

export function toStringMap(
  pairs: Readonly<Record<string, string | null>>,
): Record<string, string> {
  return Object.fromEntries(Object.entries(pairs).map(([name, value]) => [name, value ?? ""]));
}
