import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { applyExpectedFailure, hasUpgradeStep } from "../e2e/contract/released-pages.ts";
import { checkStep, parseSections } from "../e2e/guides/page.ts";

const fence = (...commands: readonly string[]): string =>
  ["```console", ...commands.map((command) => `$ ${command}`), "```", ""].join("\n");
const PAGE = `# Guide\n## First\n${fence("put a", "put b", "get")}## Second\n${fence("put a")}`;
const ENTRY = { page: "guide.md", section: "First", command: "put a", upgradeStep: "" };
const CHANGELOG = `# Changelog
## 2.0.0
### Upgrade steps
- Add the
  flag.
### Features
- A new command.
## 1.0.0
### Upgrade steps
- An earlier step.
`;

/** Follows the page, in which these commands fail. Returns the commands that ran. */
async function follow(changes: object, failing: readonly string[]): Promise<string[]> {
  const commands: string[] = [];
  const sections = applyExpectedFailure(parseSections(PAGE), { ...ENTRY, ...changes });
  for (const step of sections.flatMap(({ steps }) => steps))
    await checkStep(step, async () => {
      assert(step.kind === "command");
      commands.push(step.command);
      if (failing.includes(step.command)) throw new Error(`${step.command} failed`);
    });
  return commands;
}

describe("an expected failure of the contract", () => {
  it("lets the page continue after its remedy", async () => {
    const commands = await follow({ command: "put b", remedy: fence("put -new b") }, ["put b"]);
    assert.deepEqual(commands, ["put a", "put b", "put -new b", "get", "put a"]);
  });

  it("excuses no other command, no other section, and not its remedy", async () => {
    await assert.rejects(follow({}, ["put a", "put b"]), /put b failed/);
    await assert.rejects(follow({}, ["put a"]), /put a failed/);
    await assert.rejects(follow({ remedy: fence("fix") }, ["put a", "fix"]), /fix failed/);
  });

  it("is an error once its command works", () => assert.rejects(follow({}, []), /works as shown/));

  it("is an error unless it selects exactly one command", async () => {
    for (const changes of [{ command: "put" }, { command: "delete" }, { section: "Third" }])
      await assert.rejects(follow(changes, []), /must select one command/);
  });

  it("needs a quote from the upgrade steps of its own version", () => {
    const quotes = ["Add the flag", "A new command", "An earlier step", "Upgrade steps", " "];
    assert.deepEqual(
      quotes.filter((quote) => hasUpgradeStep(CHANGELOG, "2.0.0", quote)),
      ["Add the flag"],
    );
  });
});
