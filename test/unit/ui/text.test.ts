import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  formatDuration,
  formatMessage,
  selectLanguage,
  UI_MESSAGES,
} from "../../../src/ui/messages/format.ts";
import type { LocalizedMessage } from "../../../src/ui/messages/text.ts";

describe("UI messages", () => {
  it("follow the plural rules of their language", () => {
    assert.deepEqual(
      [formatMessage("en", "instances", { n: 1 }), formatMessage("en", "instances", { n: 2_000 })],
      ["1 instance", "2,000 instances"],
    );
    assert.deepEqual(
      [1, 3, 5, 21].map((n) => formatMessage("ru", "instances", { n })),
      ["1 экземпляр", "3 экземпляра", "5 экземпляров", "21 экземпляр"],
    );
    assert.equal(formatMessage("zh", "instances", { n: 3 }), "3 个实例");
    assert.deepEqual(
      [formatDuration("en", 4_000), formatDuration("en", 240_000), formatDuration("ru", 7_200_000)],
      ["4 sec", "4 min", "2 ч"],
    );
  });

  it("have the same placeholders in every language and plural form", () => {
    const listPlaceholders = (form: string): string =>
      [...new Set(form.match(/\{\w+\}/g))].sort().join();
    const mismatched = Object.entries<LocalizedMessage>(UI_MESSAGES).filter(([, text]) => {
      const forms = Object.values(text).flatMap((form) =>
        typeof form === "string" ? [form] : Object.values(form),
      );
      return new Set(forms.map(listPlaceholders)).size > 1;
    });
    assert.deepEqual(mismatched, []);
  });

  it("use the user's first supported language", () => {
    assert.deepEqual(
      [
        selectLanguage(["", "fr-FR", "zh-Hans-CN", "en"]),
        selectLanguage(["fr"]),
        selectLanguage(["RU", "en"]),
      ],
      ["zh", "en", "ru"],
    );
  });
});
