import { CLIENT_FLAGS } from "../api-flags.ts";
import {
  COMMANDS,
  type CommandGroup,
  type LeafCommand,
  type UnimplementedCommand,
} from "../commands.ts";

/** A possible completion of the word at the cursor. */
export interface CompletionCandidate {
  readonly word: string;
  readonly help: string;
}

const GLOBAL_FLAGS: readonly CompletionCandidate[] = [
  { word: "-autocomplete-install", help: "Installs shell completion" },
  { word: "-autocomplete-uninstall", help: "Uninstalls shell completion" },
  { word: "-help", help: "Shows the commands" },
  { word: "-version", help: "Prints the version" },
];
const HELP: CompletionCandidate = { word: "-help", help: "Shows the help" };

/**
 * Returns the commands or flags that can complete a command line. Does not complete arguments such
 * as key or file names.
 */
export async function getCompletionCandidates(
  line: string,
): Promise<readonly CompletionCandidate[]> {
  const [, ...words] = line.trimStart().split(/\s+/);
  const current = words.pop() ?? "";
  let commands: Readonly<Record<string, LeafCommand | CommandGroup | UnimplementedCommand>> =
    COMMANDS;
  for (const word of words) {
    const found: LeafCommand | CommandGroup | UnimplementedCommand | undefined = Object.hasOwn(
      commands,
      word,
    )
      ? commands[word]
      : undefined;
    if (found?.kind === "command")
      return current.startsWith("-") ? filterByPrefix(await getFlagCandidates(found), current) : [];
    if (found?.kind !== "group") return [];
    ({ commands } = found);
  }
  if (current.startsWith("-"))
    return filterByPrefix(commands === COMMANDS ? GLOBAL_FLAGS : [HELP], current);
  const names = Object.entries(commands).map(([word, { synopsis }]) => ({ word, help: synopsis }));
  return filterByPrefix(names, current);
}

async function getFlagCandidates({ load }: LeafCommand): Promise<readonly CompletionCandidate[]> {
  const command = await load();
  const { flags = [] } = command;
  const api = "minArgs" in command ? CLIENT_FLAGS : (command.api ?? []);
  return [...api, ...flags, { name: "help", help: HELP.help }].map(({ name, help }) => ({
    word: `-${name}`,
    help,
  }));
}

/** Returns the sorted candidates with the specified prefix. Flags match with one or two dashes. */
function filterByPrefix(
  all: readonly CompletionCandidate[],
  start: string,
): readonly CompletionCandidate[] {
  const dash = start.startsWith("--") ? "-" : "";
  return all
    .map(({ word, help }) => ({ word: dash + word, help }))
    .filter(({ word }) => word.startsWith(start))
    .sort((a, b) => (a.word < b.word ? -1 : 1));
}
