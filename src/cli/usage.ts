import type { FlagSpec } from "./flags.ts";

const WIDTH = 72;

/** Formats a command's usage, description and options in Consul's help layout. */
export function formatHelpText(
  usage: string,
  text: string,
  groups: readonly { readonly title: string; readonly flags: readonly FlagSpec[] }[],
): string {
  const parts = [`Usage: kvorum ${usage}`, indent(text.trim())];
  for (const { title, flags } of groups) {
    if (flags.length > 0) parts.push(title, flags.map(formatFlagHelp).join("\n\n"));
  }
  return `${parts.join("\n\n")}\n`;
}

/** Formats the flag list that Go prints after a flag error. */
export function formatFlagList(specs: readonly FlagSpec[]): string {
  const lines = [...specs].sort(compareFlagsByName).map((spec) => {
    const value = getFlagPlaceholder(spec);
    return `  -${spec.name}${value === "" ? "" : ` ${value}`}\n    \t${spec.help}`;
  });
  return ["Usage:", ...lines].join("\n");
}

/** Formats `name    synopsis` lines with the synopses aligned. */
export function formatCommandList(
  commands: readonly (readonly [name: string, synopsis: string])[],
): string {
  const width = Math.max(...commands.map(([name]) => name.length));
  return commands.map(([name, synopsis]) => `    ${name.padEnd(width)}    ${synopsis}`).join("\n");
}

/** Compares flags by name, to sort them in help output. */
export function compareFlagsByName(a: FlagSpec, b: FlagSpec): number {
  return a.name < b.name ? -1 : 1;
}

function formatFlagHelp(spec: FlagSpec): string {
  const value = getFlagPlaceholder(spec);
  return `  -${spec.name}${value === "" ? "" : `=<${value}>`}\n${wrapText(spec.help, WIDTH - 5)
    .map((line) => `     ${line}`)
    .join("\n")}`;
}

const PLACEHOLDERS: Readonly<Record<FlagSpec["kind"], string>> = {
  bool: "",
  boolValue: "true|false",
  strings: "value",
  string: "string",
  int: "int",
  uint: "uint",
  duration: "duration",
};

/** Returns the placeholder for a flag's value, or an empty string if it takes none. */
export function getFlagPlaceholder({ kind, value }: FlagSpec): string {
  if (kind !== "bool" && value !== undefined) return value;
  return PLACEHOLDERS[kind];
}

/** Wraps plain text at spaces. Loading `wrap-ansi` 10 instead would take 35 ms of CPU time. */
export function wrapText(text: string, width: number): readonly string[] {
  const lines: string[] = [];
  let line = "";
  for (const word of text.split(/\s+/)) {
    if (line !== "" && line.length + 1 + word.length > width) {
      lines.push(line);
      line = word;
    } else line = line === "" ? word : `${line} ${word}`;
  }
  return [...lines, line];
}

function indent(text: string): string {
  return text.replace(/^(?=.)/gm, "  ");
}
