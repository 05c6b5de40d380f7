import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { languageOf, say, sayAgo, TEXTS } from "../../../src/ui/texts/say.ts";
import type { Text } from "../../../src/ui/texts/text.ts";

describe("the texts of the pages", () => {
  it("follow the plural rules of their language", () => {
    assert.deepEqual([say("en", "instances", { n: 1 }), say("en", "instances", { n: 2_000 })], ["1 instance", "2,000 instances"]);
    assert.deepEqual(
      [1, 3, 5, 21].map((n) => say("ru", "instances", { n })),
      ["1 экземпляр", "3 экземпляра", "5 экземпляров", "21 экземпляр"],
    );
    assert.equal(say("zh", "instances", { n: 3 }), "3 个实例");
    assert.deepEqual([sayAgo("en", 4_000), sayAgo("en", 240_000), sayAgo("ru", 7_200_000)], ["4 sec", "4 min", "2 ч"]);
  });

  it("have the same places for values in every language and form", () => {
    const places = (form: string): string => [...new Set(form.match(/\{\w+\}/g))].sort().join();
    const odd = Object.entries<Text>(TEXTS).filter(([, text]) => {
      const forms = Object.values(text).flatMap((form) => (typeof form === "string" ? [form] : Object.values(form)));
      return new Set(forms.map(places)).size > 1;
    });
    assert.deepEqual(odd, []);
  });

  it("come in the first language of the reader's that the pages know", () => {
    assert.deepEqual([languageOf(["", "fr-FR", "zh-Hans-CN", "en"]), languageOf(["fr"]), languageOf(["RU", "en"])], ["zh", "en", "ru"]);
  });
});
