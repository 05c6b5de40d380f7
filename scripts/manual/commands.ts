import { CLIENT_FLAGS, SERVER_FLAGS } from "../../src/cli/api-flags.ts";
import type { Command } from "../../src/cli/command.ts";
import {
  COMMANDS,
  type CommandGroup,
  type LeafCommand,
  type UnimplementedCommand,
} from "../../src/cli/commands.ts";
import type { DockerCommand } from "../../src/cli/docker/command.ts";
import type { DockerFlag } from "../../src/cli/docker/flags.ts";
import type { FlagSpec } from "../../src/cli/flags.ts";
import { byName, placeholder } from "../../src/cli/usage.ts";

export interface Option {
  /** With their dashes. */
  readonly names: readonly string[];
  /** What stands for its value; empty for one that takes none. */
  readonly value: string;
  readonly help: string;
}

/** A command as the manual describes it. */
export interface CommandPage {
  /** As it is called: `kv get`. */
  readonly name: string;
  readonly synopsis: string;
  /** As after `kvorum`. */
  readonly usage: string;
  readonly help: string;
  /** Its own options, sorted. Those that many commands share are told once, in `SHARED_OPTIONS`. */
  readonly options: readonly Option[];
  /** Titles of the shared options that it takes. */
  readonly shared: readonly string[];
}

export interface SharedOptions {
  readonly title: string;
  readonly about: string;
  readonly options: readonly FlagSpec[];
}

export const SHARED_OPTIONS: readonly SharedOptions[] = [
  { title: "Agent options", about: "Which agent a command asks, and how.", options: CLIENT_FLAGS },
  { title: "Server options", about: "Which servers may answer.", options: SERVER_FLAGS },
];

export interface CommandPages {
  readonly pages: readonly CommandPage[];
  /** Commands of Consul that Kvorum does not have, with what they are for. */
  readonly missing: readonly (readonly [name: string, synopsis: string])[];
}

/** Every command of the command line, those within others included, in the order of the help. */
export async function commandPages(): Promise<CommandPages> {
  const missing: (readonly [string, string])[] = [];
  const pages: CommandPage[] = [];
  const walk = async (
    commands: Readonly<Record<string, LeafCommand | CommandGroup | UnimplementedCommand>>,
    before: string,
  ): Promise<void> => {
    for (const [word, found] of Object.entries(commands)) {
      const name = `${before}${word}`;
      if (found.kind === "missing") missing.push([name, found.synopsis]);
      else if (found.kind === "command")
        pages.push(pageOf(name, found.synopsis, await found.load()));
      else {
        const { synopsis, usage, help } = found;
        pages.push({ name, synopsis, usage, help, options: [], shared: [] });
        await walk(found.commands, `${name} `);
      }
    }
  };
  await walk(COMMANDS, "");
  return { pages, missing };
}

function pageOf(name: string, synopsis: string, command: Command | DockerCommand): CommandPage {
  const isDockers = "least" in command;
  const { usage, help, flags = [] } = command;
  const api = isDockers ? CLIENT_FLAGS : (command.api ?? []);
  const shared = SHARED_OPTIONS.filter(({ options }) =>
    options.every((option) => api.includes(option)),
  );
  const told = new Set(shared.flatMap(({ options }) => options));
  const options = [...api, ...flags].filter((option) => !told.has(option)).sort(byName);
  return {
    name,
    synopsis,
    usage,
    help,
    options: options.map((option) => optionOf(option, isDockers)),
    shared: shared.map(({ title }) => title),
  };
}

/** With `isDockers` as the docker command line writes it. */
export function optionOf(flag: DockerFlag, isDockers = false): Option {
  const value = placeholder(flag);
  const long = `${isDockers ? "--" : "-"}${flag.name}`;
  return {
    names: flag.short === undefined ? [long] : [`-${flag.short}`, long],
    value,
    help: flag.help,
  };
}
