// An unset variable in "$APP/" leaves a slash, which selects all keys. A command that writes
// therefore takes that name only together with -all.
import type { CommandSyntax } from "../arguments.ts";
import type { FlagSpec, ParsedFlags } from "../flags.ts";

export const ALL_KEYS_FLAG: FlagSpec = {
  name: "all",
  kind: "bool",
  help: "Confirms that / means all keys, and is not left from an unset variable.",
};

/** With these options, a command writes nothing, or only the keys of one named change. */
const NARROWING_OPTIONS = ["dry-run", "check", "list", "change"];
const ROOT = /^\/+$/;

/** Returns an error message unless a writing command has both the root and -all, or neither. */
export function describeUnconfirmedRoot(
  { placeholders: [placeholder] }: CommandSyntax,
  { values, rest: [name = ""] }: ParsedFlags,
): string | undefined {
  const prefix = values.get("prefix");
  if (typeof prefix === "string" && ROOT.test(prefix))
    return "The option -prefix names no folder. Give it one, or omit it";
  if (!placeholder?.includes("PREFIX")) return undefined;
  const isSet = (option: string): boolean => (values.get(option) ?? false) !== false;
  const isConfirmed = isSet(ALL_KEYS_FLAG.name);
  if (!ROOT.test(name))
    return isConfirmed ? "The option -all needs the prefix /. Omit it" : undefined;
  if (isConfirmed || NARROWING_OPTIONS.some(isSet)) return undefined;
  return "The prefix / selects all keys, and may be left from an unset variable. If you mean all keys, add -all";
}
