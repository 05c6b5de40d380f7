import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { cliPage } from "../../scripts/manual/cli-page.ts";
import { settingsPage } from "../../scripts/manual/settings-page.ts";
import { SETTINGS } from "../../src/daemon/config/table/index.ts";
import { projectFiles, ROOT, textOf } from "./files.ts";
import { mustEndFile } from "./golden.ts";

describe("the manual", () => {
  it("has every command in docs/cli.md, as its help describes it", async () => mustEndFile("docs/cli.md", await cliPage()));

  it("has every setting in docs/configuration.md", () => mustEndFile("docs/configuration.md", settingsPage()));

  it("says what every setting does that has an effect", () => {
    assert.deepEqual(
      SETTINGS.filter(({ effect, about }) => effect === undefined && about === "").map(({ key }) => key),
      [],
    );
  });

  it("has no link that leads nowhere", () => {
    assert.deepEqual(
      projectFiles()
        .filter((path) => path.endsWith(".md"))
        .flatMap(deadLinks),
      [],
    );
  });
});

/** Links of a page to files that are not there, or to headings that they do not have. */
function deadLinks(path: string): readonly string[] {
  const links = [...withoutCode(textOf(path)).matchAll(/\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)/g)];
  return links.flatMap(([link, to = "", heading]) => {
    const target = to === "" ? path : join(dirname(path), to);
    const isThere = existsSync(join(ROOT, target)) && (heading === undefined || headings(target).has(heading));
    return isThere ? [] : [`${path}: ${link}`];
  });
}

/** As GitHub names them in links. */
function headings(path: string): ReadonlySet<string> {
  const found = withoutCode(textOf(path)).matchAll(/^#+ (.+)$/gm);
  return new Set(
    [...found].map(([, text = ""]) =>
      text
        .toLowerCase()
        .replace(/[^\p{L}\p{N}_ -]/gu, "")
        .replaceAll(" ", "-"),
    ),
  );
}

function withoutCode(text: string): string {
  return text.replace(/^```[\s\S]*?^```$/gm, "");
}
