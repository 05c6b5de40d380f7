import { KvorumError } from "../lib/util/errors.ts";
import { runCommand, type Terminal } from "./command.ts";
import { COMMANDS, type Group, type Leaf, type Missing } from "./commands.ts";
import { formatGroupHelp, formatOverview, suggestCommand } from "./overview.ts";
import { hideSecrets } from "./process-list.ts";
import { processTerminal } from "./process-terminal.ts";
import { takeSignalsAsGo } from "./signals.ts";

const UNKNOWN_COMMAND = 127;

/** Runs one command line (without the program's own name). Sets `process.exitCode`; never ends the process itself. */
export async function main(argv: readonly string[]): Promise<void> {
  hideSecrets(argv);
  takeSignalsAsGo();
  // to an agent it means "read the configuration anew", and must not end one that is still being loaded
  if (argv[0] === "agent") process.on("SIGHUP", () => undefined);
  process.exitCode = await run(argv, processTerminal({ outlivesOutput: argv[0] === "agent" }));
}

/** As `main`, on any terminal; gives the exit code. Rejects only for faults of Kvorum itself. */
export async function run(argv: readonly string[], terminal: Terminal): Promise<number> {
  if (terminal.env["COMP_LINE"]) return complete(terminal);
  const [name = "", ...args] = argv;
  const completion = /^--?autocomplete-(install|uninstall)$/.exec(name);
  if (completion !== null) return (await import("./completion/switch.ts")).switchCompletion(completion[1] === "install", terminal);
  if (/^--?(v|version)$/.test(name)) return run(["version"], terminal);
  if (asksForHelp(name)) {
    terminal.write(formatOverview());
    return 0;
  }
  const found = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
  if (found !== undefined) return descend(name, found, args, terminal);
  terminal.error(suggestCommand(name, COMMANDS) ?? formatOverview());
  return UNKNOWN_COMMAND;
}

/** A shell asks what may stand at the cursor. */
async function complete(terminal: Terminal): Promise<number> {
  const { COMP_LINE: line = "", COMP_POINT: point, KVORUM_COMP_HELP: withHelp } = terminal.env;
  const { candidates } = await import("./completion/candidates.ts");
  const found = await candidates(line.slice(0, Number(point ?? line.length)));
  for (const { word, help } of found) terminal.print(withHelp ? `${word}\t${help}` : word);
  return 0;
}

async function descend(name: string, found: Leaf | Group | Missing, args: readonly string[], terminal: Terminal): Promise<number> {
  if (found.kind === "missing") {
    if (args.some(asksForHelp)) {
      terminal.write(`Usage: kvorum ${name} [options] [args]\n\n  ${found.synopsis}\n\n  Kvorum does not have this command of Consul.\n`);
      return 0;
    }
    terminal.error(`${name}: Kvorum does not have this command of Consul`);
    return 1;
  }
  if (found.kind === "command") return runLeaf(found, args, terminal);
  const [next = "", ...rest] = args;
  const inner = Object.hasOwn(found.commands, next) ? found.commands[next] : undefined;
  if (inner !== undefined) return descend(next, inner, rest, terminal);
  const help = formatGroupHelp(found);
  if (asksForHelp(next)) {
    terminal.write(`${help}\n`);
    return 0;
  }
  terminal.error(help);
  const suggestion = suggestCommand(next, found.commands) ?? suggestOtherGroup(name, next);
  if (suggestion !== undefined) terminal.error(`\n${suggestion}`);
  return 1;
}

/** An operating error that the command did not put in words of its own is one line and exit code 1. */
async function runLeaf({ load }: Leaf, args: readonly string[], terminal: Terminal): Promise<number> {
  try {
    const command = await load();
    if (!("least" in command)) return await runCommand(command, args, terminal);
    return await (await import("./docker/command.ts")).runDockerCommand(command, args, terminal);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    terminal.error(error.message);
    return 1;
  }
}

/** `service` and `services` are easily confused, and have no subcommand in common. */
function suggestOtherGroup(group: string, subcommand: string): string | undefined {
  const other = { service: "services", services: "service" }[group] ?? "";
  const commands = COMMANDS[other];
  return commands?.kind === "group" && Object.hasOwn(commands.commands, subcommand) ? `Did you mean "kvorum ${other} ${subcommand}"?` : undefined;
}

function asksForHelp(word: string): boolean {
  return /^--?(h|help)$/.test(word);
}
