// A command that writes must not run if it would ignore a part of its command line, because the
// write would then differ from what the user asked for. These rules apply before any request.
import { getOwnEntry } from "../lib/util/objects.ts";
import type { CommandSyntax } from "./arguments.ts";
import type { FlagValue, ParsedFlags } from "./flags.ts";
import { describeUnconfirmedRoot } from "./keys/whole-store.ts";
import { OPTION_RULES } from "./option-rules.ts";

/** The last words of the commands that only read. The rules apply to every other command. */
const READ_VERBS = new Set([
  ...["get", "inspect", "list", "logs", "ls", "preview", "ps", "read", "status", "top", "watch"],
]);

/** The other commands that change nothing in a cluster. An agent's options override each other. */
const OTHER_READ_COMMANDS = new Set([
  ...["agent", "debug", "events", "info", "keygen", "members", "monitor", "rtt", "validate"],
  ...["env", "kv layers", "template"],
  ...["version", "why", "acl can", "acl translate-rules", "backup verify", "migrate check"],
  ...["catalog datacenters", "catalog nodes", "catalog services"],
  ...["compose config", "compose images", "compose port", "stack config", "stack services"],
  ...["kv export", "kv history", "kv watchers", "notify silences", "service versions"],
  ...["operator autopilot get-config", "operator autopilot state", "operator load"],
  ...["operator raft list-peers", "operator usage instances", "snapshot decode", "snapshot save"],
]);

/** The options whose empty value means "none", or clears a setting. */
const OPTIONS_WITH_EMPTY_VALUE = new Set([
  ...["token", "ca-file", "ca-path", "client-cert", "client-key", "tls-server-name"],
  ...["comment", "description", "display-name", "reason", "empty-mapping", "namespace"],
  ...["message", "bind-vars", "rules", "selector", "token-locality", "max-token-ttl"],
  ...["redundancy-zone-tag", "upgrade-version-tag", "advertise-addr", "data-path-addr"],
  ...["args", "entrypoint", "health-cmd", "hostname", "isolation", "log-driver", "stop-signal"],
  ...["user", "workdir", "env-file", "profile"],
]);

/** The placeholders of the arguments that are data, and can therefore be empty. */
const DATA_PLACEHOLDER = /^\[?(DATA|payload|TOKEN)\]?$/;

export function isReadOnlyCommand(name: string): boolean {
  return OTHER_READ_COMMANDS.has(name) || READ_VERBS.has(name.replace(/.* /, ""));
}

/**
 * Returns an error message for an empty name, an overridden option, or an option that has no effect
 * in this combination. `dashes` precede the name of an option in the message.
 */
export function describeIgnoredInput(
  syntax: CommandSyntax,
  parsed: ParsedFlags,
  dashes: "-" | "--",
): string | undefined {
  const isReadOnly = isReadOnlyCommand(syntax.name);
  const [repeated] = parsed.overriding ?? [];
  // A read of the wrong ACL object could leave wrong permissions in place.
  if (repeated !== undefined && (!isReadOnly || syntax.name.startsWith("acl ")))
    return `The option ${dashes}${repeated} takes one value. Specify it only once`;
  if (isReadOnly) return undefined;
  for (const [name, value] of parsed.values)
    if (hasEmptyValue(value) && !OPTIONS_WITH_EMPTY_VALUE.has(name))
      return `The option ${dashes}${name} is empty. Give it a value, or omit it`;
  return (
    describeEmptyArgument(syntax, parsed) ??
    describeUnconfirmedRoot(syntax, parsed) ??
    describeIneffectiveOption(syntax, parsed, dashes)
  );
}

function hasEmptyValue(value: FlagValue): boolean {
  return typeof value === "object" ? value.includes("") : value === "";
}

/** Refuses the empty word that an unset shell variable leaves, which could select everything. */
function describeEmptyArgument(
  { placeholders, programIndex }: CommandSyntax,
  { rest }: ParsedFlags,
): string | undefined {
  const position = rest.slice(0, programIndex).indexOf("");
  const placeholder = placeholders[Math.min(position, placeholders.length - 1)];
  if (placeholder === undefined || DATA_PLACEHOLDER.test(placeholder)) return undefined;
  const advice = placeholder.includes("PREFIX") ? ". For all keys, use -all /" : "";
  return `The argument ${placeholder.replace(/[[\]]| ?\.\.\./g, "")} is empty${advice}`;
}

function describeIneffectiveOption(
  { name: command }: CommandSyntax,
  { values }: ParsedFlags,
  dashes: string,
): string | undefined {
  const isSet = (name: string): boolean => (values.get(name) ?? false) !== false;
  if (isSet("stale")) return `The option ${dashes}stale does not apply to ${command}. Omit it`;
  for (const { options, needs, excludes } of getOwnEntry(OPTION_RULES, command) ?? []) {
    const option = options.find(isSet);
    if (option === undefined) continue;
    const subject = `The option ${dashes}${option}`;
    const conflict = excludes?.find(isSet);
    if (conflict !== undefined) return `${subject} has no effect with ${dashes}${conflict}`;
    if (needs === undefined || needs.some(isSet)) continue;
    if (needs.length === 0) return `${subject} does not apply to ${command}. Omit it`;
    return `${subject} needs ${needs.map((name) => dashes + name).join(" or ")}`;
  }
  return undefined;
}
