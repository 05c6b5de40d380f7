import { quoteGoString } from "../lib/util/encoding/go-quote.ts";
import type { Terminal } from "./command.ts";
import { failCommand, formatTooManyArgsError } from "./command-helpers.ts";
import type { FlagSet, FlagSpec } from "./flags.ts";
import { formatFlagList } from "./usage.ts";

/**
 * Converts `-node-meta` flags to the API's format. If a value is invalid or there are positional
 * arguments, prints an error and returns an exit code.
 */
export function parseNodeMetaFlag(
  flags: FlagSet,
  specs: readonly FlagSpec[],
  terminal: Terminal,
): readonly string[] | number {
  if (flags.rest.length > 0) return failCommand(terminal, formatTooManyArgsError(flags, "0"));
  const meta = parseKeyValueFlag(flags, { flag: "node-meta", specs, terminal });
  return typeof meta === "number" ? meta : meta.map(([key, value]) => `${key}:${value}`);
}

/**
 * Parses the name=value pairs of a repeatable flag, in order. If one is invalid, prints an error
 * with the flag list and returns an exit code.
 */
export function parseKeyValueFlag(
  flags: FlagSet,
  {
    flag,
    specs,
    terminal,
  }: { readonly flag: string; readonly specs: readonly FlagSpec[]; readonly terminal: Terminal },
): readonly (readonly [string, string])[] | number {
  const found: [string, string][] = [];
  for (const text of flags.strings(flag)) {
    const equals = text.indexOf("=");
    if (equals === -1) {
      const message = `invalid value ${quoteGoString(text)} for flag -${flag}: Missing "=" value in argument: ${text}`;
      return failCommand(terminal, `${message}\n${formatFlagList(specs)}`);
    }
    found.push([text.slice(0, equals), text.slice(equals + 1)]);
  }
  return found;
}
