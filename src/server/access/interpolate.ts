import { getOwnEntry } from "../../lib/util/objects.ts";

/**
 * Replaces `${name}` in a binding rule template with values from the login identity. Returns
 * `undefined` if a name is unknown or the template is malformed.
 */
export function interpolateVariables(
  template: string,
  values: Readonly<Record<string, string>>,
): string | undefined {
  let isComplete = true;
  const text = template.replace(/\$\{\s*([^}]*?)\s*\}/g, (_all, name: string) => {
    const value = getOwnEntry(values, name);
    if (value === undefined) isComplete = false;
    return value ?? "";
  });
  return isComplete && !text.includes("${") ? text : undefined;
}
