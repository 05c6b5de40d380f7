// Formats the help pages that list commands.
import { findClosestWord } from "../lib/util/closest-word.ts";
import { COMMANDS, type CommandGroup } from "./commands.ts";
import { formatCommandList } from "./usage.ts";

const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  "Store keys and coordinate": ["kv", "env", "template", "lock", "watch", "event", "exec"],
  "Discover services": ["services", "catalog", "maint", "rtt"],
  "Run a cluster": [
    "members",
    "agent",
    "join",
    "leave",
    "force-leave",
    "init",
    "swarm",
    "node",
    "context",
  ],
  "Deploy and run workloads": [
    "compose",
    "service",
    "stack",
    "kubeconfig",
    "secret",
    "config",
    "network",
    "volume",
    "top",
  ],
  "Secure a cluster": ["acl", "login", "logout", "tls", "keygen", "keyring"],
  "Operate and troubleshoot": [
    "status",
    "why",
    "events",
    "notify",
    "snapshot",
    "backup",
    "migrate",
    "recover",
    "operator",
    "validate",
    "reload",
    "info",
    "monitor",
    "debug",
    "version",
  ],
};

/** Returns the top-level help, with the commands grouped by purpose. */
export function formatTopLevelHelp(): string {
  const width = Math.max(...Object.keys(COMMANDS).map(({ length }) => length));
  const sections = Object.entries(SECTIONS).map(([title, names]) => {
    return `${title}:\n${formatCommandList(names.map((name) => [name.padEnd(width), COMMANDS[name]?.synopsis ?? ""]))}`;
  });
  const usage = "Usage: kvorum [--version] [--help] <command> [<args>]";
  return `${[usage, ...sections, "Run 'kvorum <command> --help' for the options of a command."].join("\n\n")}\n`;
}

export function formatGroupHelp({ usage, help, commands }: CommandGroup): string {
  return `Usage: kvorum ${usage}\n\n${help.replace(/^(?=.)/gm, "  ")}\n\nSubcommands:\n${formatCommandList(listVisible(commands))}`;
}

/**
 * Returns a "Did you mean" message if `word` is similar to the name of a command, or `undefined`
 * otherwise.
 */
export function suggestCommand(
  word: string,
  commands: CommandGroup["commands"],
): string | undefined {
  const match =
    word === ""
      ? undefined
      : findClosestWord(
          word,
          listVisible(commands).map(([name]) => name),
        );
  return match && `Unknown command ${JSON.stringify(word)}. Did you mean "${match}"?`;
}

/** Returns the commands to show in help, omitting aliases and unimplemented Consul commands. */
function listVisible(
  commands: CommandGroup["commands"],
): (readonly [name: string, synopsis: string])[] {
  return Object.entries(commands)
    .filter(
      ([, command]) =>
        command.kind === "group" || (command.kind === "command" && command.alias !== true),
    )
    .map(([name, { synopsis }]) => [name, synopsis]);
}
