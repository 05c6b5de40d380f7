import type { Setting } from "../../src/daemon/config/index.ts";
import type { SettingEntry } from "../../src/daemon/config/table/entry.ts";
import { SETTINGS } from "../../src/daemon/config/table/index.ts";
import { cell, table } from "./markdown.ts";

/** The reference of all settings in Markdown. */
export function settingsPage(): string {
  const settings = [...SETTINGS].sort((a, b) => (a.key < b.key ? -1 : 1));
  const used = settings.filter(({ effect }) => effect === undefined);
  const sections = [...new Set(used.map(({ key }) => sectionOf(key)))].sort();
  const lines = [
    ...sections.flatMap((section) => [
      section === "" ? "## Settings" : `## ${section}`,
      "",
      ...rows(used.filter(({ key }) => sectionOf(key) === section)),
      "",
    ]),
    "## Settings without effect",
    "",
    "They are read, and named in a warning at the start.",
    "",
    list(settings.filter(({ effect }) => effect === "none")),
    "",
    "Of Consul's enterprise edition, as which they are named:",
    "",
    list(settings.filter(({ effect }) => effect === "enterprise")),
  ];
  return `${lines.join("\n")}\n`;
}

function rows(settings: readonly SettingEntry[]): readonly string[] {
  return table(
    ["setting", "flag", "type", "default", "reload", "meaning"],
    [
      ...settings.map((setting) => [
        `\`${setting.key}\``,
        setting.flag === undefined ? "" : `\`-${setting.flag}\``,
        setting.type,
        defaultsOf(setting),
        setting.reloads === true ? "yes" : "",
        cell(setting.about),
      ]),
    ],
  );
}

function defaultsOf({ zero, default: byDefault = zero, inDev = byDefault }: SettingEntry): string {
  const always = byDefault === undefined ? [] : [`\`${written(byDefault)}\``];
  return [
    ...always,
    ...(inDev === undefined || inDev === byDefault ? [] : [`with \`-dev\` \`${written(inDev)}\``]),
  ].join("; ");
}

function written(value: Setting): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

function sectionOf(key: string): string {
  return key.includes(".") ? key.slice(0, key.indexOf(".")) : "";
}

function list(settings: readonly SettingEntry[]): string {
  return settings.map(({ key }) => `\`${key}\``).join(", ");
}
