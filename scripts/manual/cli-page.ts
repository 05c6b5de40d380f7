import {
  type CommandPage,
  commandPages,
  type Option,
  SHARED_OPTIONS,
  toManualOption,
} from "./commands.ts";
import { parseHelpText } from "./help-text.ts";
import { cell, table } from "./markdown.ts";

/** Generates the Markdown command reference from the help text. */
export async function cliPage(): Promise<string> {
  const { pages, missing } = await commandPages();
  const top = pages.filter(({ name }) => !name.includes(" "));
  const lines = [
    "## Commands",
    "",
    ...table(
      ["command", "what it does"],
      [...top.map(({ name, synopsis }) => [`[\`${name}\`](#${anchor(name)})`, cell(synopsis)])],
    ),
    "",
    `Commands of Consul that Kvorum does not have: ${missing.map(([name]) => `\`${name}\``).join(", ")}. Each says so, and ends with 1.`,
    ...SHARED_OPTIONS.flatMap(({ title, about, options }) => [
      "",
      `## ${title}`,
      "",
      about,
      "",
      ...optionTable(options.map((option) => toManualOption(option))),
    ]),
    ...pages.flatMap((page) => ["", ...section(page)]),
  ];
  return `${lines.join("\n")}\n`;
}

function section({ name, usage, help, options, shared }: CommandPage): readonly string[] {
  const text = parseHelpText(help).flatMap((part) =>
    part.kind === "text"
      ? ["", part.text]
      : ["", "```sh", ...part.lines.map((line) => line.replace(/^\$ /, "")), "```"],
  );
  const also = shared.map((title) => `[${title.toLowerCase()}](#${anchor(title)})`).join(" and ");
  return [
    `${name.includes(" ") ? "###" : "##"} ${name}`,
    "",
    `\`kvorum ${usage}\``,
    ...text,
    ...(options.length === 0 ? [] : ["", ...optionTable(options)]),
    ...(also === "" ? [] : ["", `Takes the ${also} as well.`]),
  ];
}

function optionTable(options: readonly Option[]): readonly string[] {
  const shown = ({ names, value }: Option): string =>
    names
      .map(
        (name, at) =>
          `\`${name}${value !== "" && at === names.length - 1 ? ` ${cell(value)}` : ""}\``,
      )
      .join(", ");
  return table(
    ["option", "meaning"],
    [...options.map((option) => [shown(option), cell(option.help)])],
  );
}

/** Returns GitHub's link anchor for a heading. */
function anchor(heading: string): string {
  return heading.toLowerCase().replaceAll(" ", "-");
}
