import type { Command } from "./command.ts";
import type { DockerCommand } from "./docker/command.ts";

/** An executable command. It is loaded on demand to keep startup fast. */
export interface LeafCommand {
  readonly kind: "command";
  readonly synopsis: string;
  readonly load: () => Promise<Command | DockerCommand>;
  /** Whether this is an alias of a sibling command. Aliases are hidden from help. */
  readonly alias?: boolean;
}

/** A command that has subcommands. */
export interface CommandGroup {
  readonly kind: "group";
  readonly synopsis: string;
  readonly usage: string;
  readonly help: string;
  /** Rewrites the arguments so that the name of the subcommand comes first. */
  readonly normalizeArgs?: (args: readonly string[]) => readonly string[];
  /** The subcommands that the imitated tool has and Kvorum lacks, with what to do instead. */
  readonly unsupported?: Readonly<Record<string, string>>;
  readonly commands: Readonly<Record<string, LeafCommand | CommandGroup | UnimplementedCommand>>;
}

/** A Consul command that Kvorum does not implement. */
export interface UnimplementedCommand {
  readonly kind: "missing";
  readonly synopsis: string;
}

export function createLeafCommand(synopsis: string, load: LeafCommand["load"]): LeafCommand {
  return { kind: "command", synopsis, load };
}

/** Returns a function that declares a command by its name among the exports of a module. */
export function fromModule<Module>(
  load: () => Promise<Module>,
): (name: CommandExport<Module>, synopsis: string) => LeafCommand {
  return (name, synopsis) =>
    createLeafCommand(synopsis, async () => (await load())[name] as Command | DockerCommand);
}

type CommandExport<Module> = {
  [Name in keyof Module]: Module[Name] extends Command | DockerCommand ? Name : never;
}[keyof Module];

export function createUnimplementedCommand(synopsis: string): UnimplementedCommand {
  return { kind: "missing", synopsis };
}
