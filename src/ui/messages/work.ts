import type { LocalizedMessage } from "./text.ts";

/** Messages for logs, the terminal, and editing what is deployed. */
export const WORK_MESSAGES = {
  moduleNotLoaded: {
    en: "This part of the page failed to load. Reload the page.",
    ru: "Не удалось загрузить эту часть страницы. Обновите страницу.",
    zh: "页面的这一部分加载失败。请重新加载页面。",
  },
} as const satisfies Record<string, LocalizedMessage>;
