import type { LocalizedMessage } from "./text.ts";

/** Messages for the page that deploys a Compose file. */
export const COMPOSE_MESSAGES = {
  deployCompose: {
    en: "Deploy a Compose file",
    ru: "Развернуть файл Compose",
    zh: "部署 Compose 文件",
  },
} as const satisfies Record<string, LocalizedMessage>;
