import {
  type CommandPage,
  commandPages,
  type Option,
  SHARED_OPTIONS,
  toManualOption,
} from "./commands.ts";
import { parseHelpText } from "./help-text.ts";

const ENVIRONMENT = [
  ["KVORUM_HTTP_ADDR, CONSUL_HTTP_ADDR", "Address of the agent that commands ask."],
  ["KVORUM_HTTP_TOKEN, CONSUL_HTTP_TOKEN", "Token that commands send."],
  ["KVORUM_NODE", "The Node to run on, instead of the one that was found."],
] as const;

const EXIT_STATUS = [
  ["0", "Done."],
  ["1", "Refused or failed; the reason is on standard error."],
  [
    "2",
    "\\fBmembers\\fR found no members, a command run by \\fBexec\\fR failed, or one run by \\fBlock -child-exit-code\\fR did.",
  ],
  ["127", "No such command."],
] as const;

/** Generates the kvorum(1) page in man(7) format from the help text. */
export async function manPage(version: string): Promise<string> {
  const { pages } = await commandPages();
  const lines = [
    `.TH KVORUM 1 "" "Kvorum ${version}" "User Commands"`,
    ".SH NAME",
    "kvorum \\- replicated key-value store, service discovery and orchestrator",
    ".SH SYNOPSIS",
    ".B kvorum",
    "[\\-\\-version] [\\-\\-help]",
    ".I command",
    "[\\fIarguments\\fR]",
    ".SH DESCRIPTION",
    "\\fBkvorum agent\\fR runs an agent, as a server or as a client of servers. All other commands ask a running agent.",
    "Options take one dash or two, and stand before other arguments.",
    ".SH COMMANDS",
    ...pages.flatMap(commandLines),
    ...SHARED_OPTIONS.flatMap(({ title, about, options }) => [
      `.SH ${title.toUpperCase()}`,
      roff(about),
      ...options.flatMap((option) => optionLines(toManualOption(option))),
    ]),
    ".SH EXIT STATUS",
    ...EXIT_STATUS.flatMap(([code, about]) => [".TP", `.B ${code}`, about]),
    ".SH ENVIRONMENT",
    ...ENVIRONMENT.flatMap(([name, about]) => [".TP", `.B ${name}`, about]),
  ];
  return `${lines.join("\n")}\n`;
}

function commandLines({ usage, help, options, shared }: CommandPage): readonly string[] {
  const text = parseHelpText(help).flatMap((part) =>
    part.kind === "text"
      ? [".PP", roff(part.text)]
      : [".PP", ".RS 4", ".nf", ...part.lines.map(roff), ".fi", ".RE"],
  );
  const also =
    shared.length === 0
      ? []
      : [".PP", `Takes the ${shared.map((title) => title.toLowerCase()).join(" and the ")} below.`];
  return [
    `.SS "kvorum ${roff(usage)}"`,
    ...text.slice(1),
    ...options.flatMap(optionLines),
    ...also,
  ];
}

function optionLines({ names, value, help }: Option): readonly string[] {
  const shown = names.map((name) => `\\fB${roff(name)}\\fR`).join(", ");
  const between = names.at(-1)?.startsWith("--") ? " " : "=";
  return [".TP", `${shown}${value === "" ? "" : `${between}\\fI${roff(value)}\\fR`}`, roff(help)];
}

/** Escapes text for roff. */
function roff(text: string): string {
  return text
    .replaceAll("\\", "\\e")
    .replaceAll("-", "\\-")
    .replaceAll('"', "\\(dq")
    .replace(/^(?=[.'])/gm, "\\&");
}
