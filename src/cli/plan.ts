// The rules that all commands share which show a difference, ask, and then write it.
import type { CommandContext } from "./command-helpers.ts";
import { confirm } from "./confirm.ts";
import type { FlagSet } from "./flags.ts";

/** The exit code if the store still differs from its source. */
export const EXIT_DIFFERENT = 2;

export function isReadOnlyRun(flags: FlagSet): boolean {
  return flags.bool("check") || flags.bool("dry-run");
}

interface PlanQuestion {
  /** The command's verb, such as `apply`. */
  readonly command: string;
  readonly question: string;
  /** The verb's participle, such as `Applied`. */
  readonly done: string;
}

/** Asks whether to write, unless `-yes` is set. After a refusal, says that nothing was written. */
export async function confirmPlan(
  { command, question, done }: PlanQuestion,
  { flags, terminal }: CommandContext,
): Promise<boolean> {
  if (flags.bool("yes") || (await confirm(question))) return true;
  terminal.error(`Nothing was ${done.toLowerCase()}. To ${command} without asking, add -yes`);
  return false;
}
