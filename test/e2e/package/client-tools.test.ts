// Checks the client package with the tools of its users, which `scripts/peers` installs.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, it } from "node:test";
import { promisify } from "node:util";
import { startAgent } from "../../../src/index.ts";
import { ROOT, readProjectFile } from "../../architecture/files.ts";
import { inNamespace } from "../../support/in-namespace.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram } from "../../support/programs.ts";

const findTool = (name: string): string => findCurrentProgram("package-checks", name) ?? name;
const tools = ["publint", "attw", "jest", "tsc"].map(findTool);

/** Pairs of `module` and `moduleResolution`. */
const MODULE_MODES = [
  ["commonjs", "node10"],
  ["node16", "node16"],
  ["nodenext", "nodenext"],
  ["preserve", "bundler"],
] as const;

const TYPED_PROGRAM = `
import { Client, type Mirror } from "kvorum-client";
export const mirror: Promise<Mirror> = new Client().mirror("app/");
// @ts-expect-error The declarations must not degrade to any.
new Client().mirror(1);
`;

const buildJestTest = (address: string): string => `
const { Client, KvorumError } = require("kvorum-client");
test("uses the store", async () => {
  const client = new Client({ address: "${address}" });
  const leadership = await client.elect("app/leader", { value: "me" });
  const mirror = await client.mirror("app/");
  expect(String(mirror.get(leadership.key).value)).toBe("me");
  await expect(client.ask("GET", "/v1/kv/")).rejects.toBeInstanceOf(KvorumError);
  for (const each of [mirror, leadership]) await each[Symbol.asyncDispose]();
  client[Symbol.dispose]();
}, 120_000);
`;

inNamespace("the client package in other tools", { file: import.meta.url, tools }, () => {
  const cwd = createTempDirectory("client-tools");
  let archive = "";
  const run = (command: string, ...args: readonly string[]): Promise<string> =>
    promisify(execFile)(command, args, { cwd, timeout: 300_000 }).then(
      ({ stdout }) => stdout.trim(),
      (error) => assert.fail(`${error.message}${error.stdout}`),
    );

  before(async () => {
    archive = await run(process.execPath, join(ROOT, "scripts/build/pack-client.mjs"), cwd);
    writeFileSync(join(cwd, "package.json"), "{}");
    await run("npm", "install", "--offline", "--no-audit", "--cache", join(cwd, "cache"), archive);
  });
  after(() => removeDirectory(cwd));

  it("has no warning from publint", async () => {
    await run(findTool("publint"), "--strict", archive);
  });

  it("has types that match its code", async () => {
    assert.match(await run(findTool("attw"), "--no-definitely-typed", archive), /No problems/);
  });

  it("works in Jest without configuration", async () => {
    await using agent = await startAgent();
    writeFileSync(join(cwd, "client.test.js"), buildJestTest(agent.httpAddress));
    const report = await run(findTool("jest"), "--json", `--cacheDirectory=${cwd}/cache`);
    assert.equal(JSON.parse(report).numPassedTests, 1);
  });

  for (const [module, moduleResolution] of MODULE_MODES)
    it(`compiles with TypeScript 5 and module ${module}`, async () => {
      const files = ["main.ts", "module.mts"];
      for (const file of files) writeFileSync(join(cwd, file), TYPED_PROGRAM);
      const doubles = readProjectFile("test/fixtures/library/test-doubles.ts");
      writeFileSync(join(cwd, "doubles.ts"), doubles.replace('"kvorum"', '"kvorum-client"'));
      files.push("doubles.ts");
      const compilerOptions = {
        module,
        moduleResolution,
        target: "es2022",
        strict: true,
        noEmit: true,
        types: ["node"],
        typeRoots: [join(ROOT, "node_modules/@types")],
        skipDefaultLibCheck: true,
      };
      writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
      assert.equal(await run(findTool("tsc")), "");
    });
});
