import { GO_UNESCAPES } from "../../../../lib/util/encoding/go-quote.ts";
import { createComposeError, type SourceLocation } from "../diagnostics.ts";
import { interpolate, type VariableScope } from "./interpolate.ts";

interface EnvEntry {
  readonly value: string;
  readonly at: SourceLocation;
}
export type EnvEntries = ReadonlyMap<string, EnvEntry>;

const ASSIGNMENT = /^(?:export\s+)?([\p{L}\p{N}_.[\]-]+)\s*(?:([=:])\s*(.*))?$/su;
const ESCAPES: Readonly<Record<string, string>> = {
  ...GO_UNESCAPES,
  // Escape the dollar sign, because the value is interpolated afterwards.
  $: "$$",
};

/**
 * Parses an env file as docker compose does, with quotes, comments, `export` and variables.
 * Variables in `scope` take precedence over those defined earlier in the file. Throws
 * `ComposeError`. Error messages never include variable values.
 */
export function parseEnvFile(file: string, text: string, scope: VariableScope): EnvEntries {
  const entries = new Map<string, EnvEntry>();
  const fileScope: VariableScope = {
    ...scope,
    lookup: (name, at) => scope.lookup(name, at) ?? entries.get(name)?.value,
  };
  const lines = text.split("\n");
  for (let index = 0; index < lines.length; index++) {
    const line = (lines[index] ?? "").trimStart();
    if (line === "" || line.startsWith("#")) continue;
    const at = { file, line: index + 1, path: "" };
    const [, name, separator, rest = ""] = ASSIGNMENT.exec(line) ?? [];
    if (name === undefined) throw createComposeError(at, "expected NAME=value");
    let value: string | undefined;
    if (separator === undefined) value = scope.lookup(name, at);
    else if (/^["']/.test(rest)) {
      const quoted = readQuoted(rest, lines, at);
      index += quoted.split("\n").length - 1;
      value = rest.startsWith("'")
        ? quoted.replaceAll("\\'", "'")
        : interpolate(expandEscapes(quoted), at, fileScope);
    } else value = interpolate((rest.split(" #")[0] ?? "").trimEnd(), at, fileScope);
    if (value !== undefined) entries.set(name, { value, at });
  }
  return entries;
}

/**
 * Returns the contents of the quoted string that starts in `first`. The string may span several
 * lines.
 */
function readQuoted(first: string, lines: readonly string[], at: SourceLocation): string {
  const quote = first.charAt(0);
  const parts: string[] = [];
  for (let index = at.line - 1; index < lines.length; index++) {
    const line = parts.length === 0 ? first.slice(1) : (lines[index] ?? "");
    for (let column = 0; column < line.length; column++) {
      if (line[column] === "\\") column += 1;
      else if (line[column] === quote) {
        if (!/^\s*(#.*)?$/s.test(line.slice(column + 1)))
          throw createComposeError({ ...at, line: index + 1 }, "text follows the closing quote");
        return [...parts, line.slice(0, column)].join("\n");
      }
    }
    parts.push(line);
  }
  throw createComposeError(at, `the value has no closing ${quote}`);
}

function expandEscapes(text: string): string {
  return text.replace(/\\(.)/g, (sequence, letter: string) => ESCAPES[letter] ?? sequence);
}

/**
 * Parses an env file as docker stack does: the value is everything after the first `=`. Throws
 * `ComposeError`.
 */
export function parseRawEnvFile(file: string, text: string, scope: VariableScope): EnvEntries {
  const entries = new Map<string, EnvEntry>();
  for (const [index, line] of text.split("\n").entries()) {
    const [name = "", own] = line.trimStart().split(/=(.*)/s);
    if ((name === "" && own === undefined) || name.startsWith("#")) continue;
    const at = { file, line: index + 1, path: "" };
    if (!/^\S+$/.test(name))
      throw createComposeError(at, "expected NAME=value, without export or spaces in the name");
    const value = own ?? scope.lookup(name, at);
    if (value !== undefined) entries.set(name, { value, at });
  }
  return entries;
}
