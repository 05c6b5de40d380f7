import { ACL_MESSAGES } from "./access.ts";
import { APPLICATION_MESSAGES } from "./applications.ts";
import { CHANGE_MESSAGES } from "./changes.ts";
import { CLUSTER_MESSAGES } from "./cluster.ts";
import { COMMON_MESSAGES } from "./common.ts";
import { COMPOSE_MESSAGES } from "./compose.ts";
import { CONSUMER_MESSAGES } from "./consumers.ts";
import { KV_MESSAGES } from "./keys.ts";
import { NAVIGATION_MESSAGES } from "./navigation.ts";
import { NOTIFICATION_MESSAGES } from "./notifications.ts";
import { ORCHESTRATOR_MESSAGES } from "./orchestrator.ts";
import { OVERVIEW_MESSAGES } from "./overview.ts";
import { CONDITION_MESSAGES, PROBLEM_MESSAGES } from "./problems.ts";
import { RESOURCE_MESSAGES } from "./resources.ts";
import { SERVICE_MESSAGES } from "./service.ts";
import type { Language, PluralForms } from "./text.ts";
import { VOLUME_MESSAGES } from "./volumes.ts";
import { WORK_MESSAGES } from "./work.ts";

/** All UI messages in every language. */
export const UI_MESSAGES = {
  ...COMMON_MESSAGES,
  ...CHANGE_MESSAGES,
  ...NAVIGATION_MESSAGES,
  ...NOTIFICATION_MESSAGES,
  ...APPLICATION_MESSAGES,
  ...COMPOSE_MESSAGES,
  ...KV_MESSAGES,
  ...CONSUMER_MESSAGES,
  ...CLUSTER_MESSAGES,
  ...ORCHESTRATOR_MESSAGES,
  ...RESOURCE_MESSAGES,
  ...VOLUME_MESSAGES,
  ...ACL_MESSAGES,
  ...OVERVIEW_MESSAGES,
  ...PROBLEM_MESSAGES,
  ...CONDITION_MESSAGES,
  ...SERVICE_MESSAGES,
  ...WORK_MESSAGES,
};
export type MessageKey = keyof typeof UI_MESSAGES;
export type MessageValues = Readonly<Record<string, string | number>>;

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
export function formatMessage(
  language: Language,
  name: MessageKey,
  values: MessageValues = {},
): string {
  const text: string | PluralForms = UI_MESSAGES[name][language];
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
