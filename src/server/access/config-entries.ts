import { CONFIG_ENTRY_KINDS, type ConfigEntryInput } from "../../model/index.ts";
import type { AuthorizationContext } from "./authorization.ts";

/** Reports whether the requester may access an entry. Unknown kinds require the `mesh` rule. */
export function canAccessConfigEntry(
  { authorizer }: AuthorizationContext,
  { kind, name }: Pick<ConfigEntryInput, "kind" | "name">,
  access: "read" | "write",
): boolean {
  const rule = CONFIG_ENTRY_KINDS.get(kind)?.[access] ?? "mesh";
  if (rule === "anyone") return true;
  return rule === "service"
    ? authorizer.allows("service", name, access)
    : authorizer.allowsGlobal("mesh", access);
}
