import { ACCESS_TEXTS } from "./access.ts";
import { CLUSTER_TEXTS } from "./cluster.ts";
import { COMMON_TEXTS } from "./common.ts";
import { KEY_TEXTS } from "./keys.ts";
import { ORCHESTRATOR_TEXTS } from "./orchestrator.ts";
import type { Language, Plural } from "./text.ts";

/** All UI messages in every language. */
export const TEXTS = {
  ...COMMON_TEXTS,
  ...KEY_TEXTS,
  ...CLUSTER_TEXTS,
  ...ORCHESTRATOR_TEXTS,
  ...ACCESS_TEXTS,
};
export type TextName = keyof typeof TEXTS;
export type Values = Readonly<Record<string, string | number>>;

export const LANGUAGES: Readonly<Record<Language, string>> = {
  en: "English",
  ru: "Русский",
  zh: "中文",
};

/** Returns the first supported language among codes such as `zh-Hans`. Defaults to English. */
export function selectLanguage(codes: readonly string[]): Language {
  const known = codes
    .map((code) => code.slice(0, 2).toLowerCase())
    .find((code) => Object.hasOwn(LANGUAGES, code));
  return (known as Language | undefined) ?? "en";
}

/** Returns a message with its placeholders filled in. The value `n` selects the plural form. */
export function formatMessage(language: Language, name: TextName, values: Values = {}): string {
  const text: string | Plural = TEXTS[name][language];
  const form =
    typeof text === "string"
      ? text
      : (text[new Intl.PluralRules(language).select(Number(values["n"]))] ?? text.other);
  return form.replace(/\{(\w+)\}/g, (_all, placeholder: string) => {
    const value = values[placeholder] ?? "";
    return typeof value === "number" ? value.toLocaleString(language) : value;
  });
}

/** Formats a duration in the largest suitable unit, such as `4 min`. */
export function formatDuration(language: Language, ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  const inUnit = (value: number, unit: string): string =>
    new Intl.NumberFormat(language, { style: "unit", unit, unitDisplay: "short" }).format(
      Math.round(value),
    );
  if (seconds < 60) return inUnit(seconds, "second");
  if (seconds < 5_400) return inUnit(seconds / 60, "minute");
  return seconds < 172_800 ? inUnit(seconds / 3_600, "hour") : inUnit(seconds / 86_400, "day");
}
