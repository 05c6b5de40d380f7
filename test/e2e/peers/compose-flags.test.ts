// Checks that no command or flag in docker compose's help is unknown to Kvorum.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { it } from "node:test";
import { findFlagAlternative, UNSUPPORTED_COMMANDS } from "../../../src/cli/docker/unsupported.ts";
import { cannotRun } from "../../support/missing.ts";
import { findCurrentProgram } from "../../support/programs.ts";
import { kvorum } from "../../unit/cli/support.ts";

const COMPOSE = findCurrentProgram("compose", "docker-compose");

function listFlags(help: string): string[] {
  return (help.match(/^ {2,6}(-\w, )?--[\w-]+/gm) ?? []).flatMap((line) => line.trim().split(", "));
}

it("each command and flag of docker compose is supported or has an alternative", async (t) => {
  if (COMPOSE === undefined) return cannotRun(t, "docker compose");
  const readHelp = (...words: readonly string[]): string =>
    execFileSync(COMPOSE, [...words, "--help"], { encoding: "utf8", env: {} });
  const overview = readHelp();
  const commands: readonly string[] = overview.match(/(?<=^ {2})[a-z]+(?= {2})/gm) ?? [];
  const globalFlags = listFlags(overview).filter((flag) => flag.startsWith("--"));
  assert.ok(commands.includes("up") && globalFlags.includes("--file"), overview);
  const unknown: string[] = [];
  for (const command of commands.filter((name) => !(name in UNSUPPORTED_COMMANDS))) {
    const { out, err } = await kvorum(["compose", command, "--help"]);
    const supported = listFlags(out + err);
    for (const flag of new Set([...globalFlags, ...listFlags(readHelp(command))]))
      if (!supported.includes(flag) && !findFlagAlternative(`compose ${command}`, flag))
        unknown.push(`${command} ${flag}`);
  }
  assert.deepEqual(unknown, []);
});
