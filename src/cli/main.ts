import { KvorumError } from "../lib/util/errors.ts";
import { getOwnEntry } from "../lib/util/objects.ts";
import { runCommand, type Terminal } from "./command.ts";
import {
  COMMANDS,
  type CommandGroup,
  type LeafCommand,
  type UnimplementedCommand,
} from "./commands.ts";
import { formatGroupHelp, formatTopLevelHelp, suggestCommand } from "./help.ts";
import { createProcessTerminal } from "./process-terminal.ts";
import { redactProcessTitle } from "./redact-arguments.ts";
import { installGoSignalDefaults } from "./signals.ts";

const UNKNOWN_COMMAND = 127;
/** The user waits at the prompt while completion asks the agent for names. */
const COMPLETION_TIMEOUT_MS = 1_500;

/** The commands to use in place of those that users of other tools try first. */
const ALTERNATIVES: Readonly<Record<string, string>> = {
  deploy: '"kvorum compose up" or "kvorum stack deploy"',
  down: '"kvorum compose down"',
  inspect: '"kvorum service inspect" or "kvorum node inspect"',
  "kv del": '"kvorum kv delete"',
  "kv list": '"kvorum kv get -keys" or, with values, "kvorum kv get -recurse"',
  "kv ls": '"kvorum kv get -keys" or, with values, "kvorum kv get -recurse"',
  "kv rm": '"kvorum kv delete"',
  "kv set": '"kvorum kv put"',
  logs: '"kvorum service logs" or, for an agent, "kvorum monitor"',
  ls: '"kvorum service ls" or "kvorum node ls"',
  nodes: '"kvorum node ls" or "kvorum members"',
  ps: '"kvorum service ls" or "kvorum service ps"',
  restart: '"kvorum service update --force"',
  run: '"kvorum service create"',
  scale: '"kvorum service scale"',
  up: '"kvorum compose up"',
};

/** Runs a command line, without the program name. Sets `process.exitCode` instead of exiting. */
export async function main(argv: readonly string[]): Promise<void> {
  // The terminal reads the original arguments, which the redaction overwrites.
  const terminal = createProcessTerminal({ outlivesOutput: argv[0] === "agent" });
  redactProcessTitle(argv);
  leaveRemovedDirectory();
  installGoSignalDefaults();
  // SIGHUP reloads an agent's configuration, so it must not kill an agent that is still loading.
  if (argv[0] === "agent") process.on("SIGHUP", () => undefined);
  process.exitCode = await runCli(argv, terminal);
}

/**
 * Runs a command line on the specified terminal and returns the exit code. Rejects only on internal
 * errors.
 */
export async function runCli(argv: readonly string[], terminal: Terminal): Promise<number> {
  if (terminal.env["COMP_LINE"]) return complete(terminal);
  const [name = "", ...args] = argv;
  const completion = /^--?autocomplete-(install|uninstall)$/.exec(name);
  if (completion !== null)
    return (await import("./completion/switch.ts")).setCompletionInstalled(
      completion[1] === "install",
      terminal,
    );
  if (/^--?(v|version)$/.test(name)) return runCli(["version"], terminal);
  if (name === "help") return runCli([...getCommandPath(args), "--help"], terminal);
  if (isHelpFlag(name)) {
    terminal.write(formatTopLevelHelp());
    return 0;
  }
  const found = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
  if (found !== undefined) return dispatch(name, found, args, terminal);
  terminal.error(describeUnknownCommand(name));
  return UNKNOWN_COMMAND;
}

function describeUnknownCommand(name: string): string {
  const unknown = `Unknown command ${JSON.stringify(name)}.`;
  const alternative = getOwnEntry(ALTERNATIVES, name);
  if (alternative !== undefined) return `${unknown} Use ${alternative}.`;
  const help = formatTopLevelHelp();
  return suggestCommand(name, COMMANDS) ?? (name === "" ? help : `${help}\n${unknown}`);
}

/** Returns the words up to the name of a command, without its arguments, so that it cannot run. */
function getCommandPath(words: readonly string[], commands = COMMANDS): readonly string[] {
  const [name, ...rest] = words;
  if (name === undefined || name.startsWith("-")) return [];
  const found = getOwnEntry(commands, name);
  return found?.kind === "group" ? [name, ...getCommandPath(rest, found.commands)] : [name];
}

/** Handles a shell completion request. */
async function complete(terminal: Terminal): Promise<number> {
  const { COMP_LINE: line = "", COMP_POINT: point, KVORUM_COMP_HELP: withHelp } = terminal.env;
  const { getCompletionCandidates: candidates } = await import("./completion/candidates.ts");
  const signal = AbortSignal.timeout(COMPLETION_TIMEOUT_MS);
  const found = await candidates(line.slice(0, Number(point ?? line.length)), { terminal, signal });
  for (const { word, help } of found) terminal.print(withHelp && help ? `${word}\t${help}` : word);
  return 0;
}

async function dispatch(
  name: string,
  found: LeafCommand | CommandGroup | UnimplementedCommand,
  args: readonly string[],
  terminal: Terminal,
): Promise<number> {
  if (found.kind === "missing") {
    if (args.some(isHelpFlag)) {
      terminal.write(
        `Usage: kvorum ${name} [options] [args]\n\n  ${found.synopsis}\n\n  Kvorum does not support this Consul command.\n`,
      );
      return 0;
    }
    terminal.error(`${name}: Kvorum does not support this Consul command`);
    return 1;
  }
  if (found.kind === "command") return runLeaf(found, args, terminal);
  const [next = "", ...rest] = found.normalizeArgs?.(args) ?? args;
  const inner = Object.hasOwn(found.commands, next) ? found.commands[next] : undefined;
  if (inner !== undefined) return dispatch(next, inner, rest, terminal);
  const alternative = getOwnEntry(found.unsupported, next);
  if (alternative !== undefined) {
    terminal.error(`kvorum ${name} ${next} is not supported: ${alternative}`);
    return 1;
  }
  const replacement = getOwnEntry(ALTERNATIVES, `${name} ${next}`);
  if (replacement !== undefined) {
    terminal.error(`Unknown command ${JSON.stringify(next)}. Use ${replacement}.`);
    return 1;
  }
  const help = formatGroupHelp(found);
  if (isHelpFlag(next)) {
    terminal.write(`${help}\n`);
    return 0;
  }
  terminal.error(help);
  const suggestion = suggestCommand(next, found.commands) ?? suggestOtherGroup(name, next);
  if (/^[^-]/.test(next))
    terminal.error(`\n${suggestion ?? `Unknown command ${JSON.stringify(next)}.`}`);
  return 1;
}

/** Runs a command. If it fails, also prints the advice about its last request, if there is any. */
async function runLeaf(
  command: LeafCommand,
  args: readonly string[],
  terminal: Terminal,
): Promise<number> {
  let advice: string | undefined;
  const advise = (text: string | undefined): void => {
    advice = text;
  };
  const code = await runAndReport(command, args, { ...terminal, advise });
  if (code !== 0 && advice !== undefined) terminal.error(advice);
  return code;
}

/** Runs a command. Prints any unhandled operational error on one line and returns 1. */
async function runAndReport(
  { load }: LeafCommand,
  args: readonly string[],
  terminal: Terminal,
): Promise<number> {
  try {
    const command = await load();
    if (!("execute" in command)) return await runCommand(command, args, terminal);
    return await (await import("./docker/command.ts")).runDockerCommand(command, args, terminal);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    terminal.error(error.message);
    return 1;
  }
}

/**
 * Suggests `services` if the user typed `service` by mistake, and vice versa. The two groups have
 * no subcommands in common.
 */
function suggestOtherGroup(group: string, subcommand: string): string | undefined {
  const other = { service: "services", services: "service" }[group] ?? "";
  const commands = COMMANDS[other];
  return commands?.kind === "group" && Object.hasOwn(commands.commands, subcommand)
    ? `Did you mean "kvorum ${other} ${subcommand}"?`
    : undefined;
}

function isHelpFlag(word: string): boolean {
  return /^--?(h|help)$/.test(word);
}

/**
 * Changes to the root directory if the working directory has been deleted, because some packages
 * read it while they load.
 */
function leaveRemovedDirectory(): void {
  try {
    process.cwd();
  } catch {
    process.chdir("/");
  }
}
