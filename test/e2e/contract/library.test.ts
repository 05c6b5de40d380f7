// Compiles and runs the TypeScript program in the previous release's README. The tests of the
// guides run the JavaScript examples.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { ROOT } from "../../architecture/files.ts";
import { Cluster } from "../../support/cluster.ts";
import { PREVIOUS_BUILD } from "../../support/old-builds.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { CLIENT_PACKAGE_FILES } from "../guides/client-package.ts";
import { readReleasedText } from "./released-pages.ts";

const COMPILER = join(ROOT, "node_modules/typescript-7/bin/tsc");
const README_PROGRAM = "readme.mts";

describe(`the program in the README of ${PREVIOUS_BUILD}`, { timeout: 300_000 }, () => {
  const directory = createTempDirectory("examples");
  const [, readmeCode = ""] =
    /^```ts\n(.*?)^```$/ms.exec(readReleasedText("README.md")) ?? assert.fail();

  function write(path: string, text: string): void {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }

  async function runNode(args: readonly string[], env = process.env): Promise<string> {
    const run = promisify(execFile)(process.execPath, args, { cwd: directory, env });
    return (await run.catch((error) => assert.fail(`${error.message}${error.stdout}`))).stdout;
  }

  before(() => {
    for (const [path, text] of CLIENT_PACKAGE_FILES) write(path, text);
    write(README_PROGRAM, readmeCode);
  });
  after(() => removeDirectory(directory));

  it("compiles against this build's declarations", async () => {
    await runNode([join(ROOT, "scripts/build/library-types.mjs")]);
    const compilerOptions = {
      target: "esnext",
      module: "nodenext",
      strict: true,
      noEmit: true,
      types: ["node"],
      typeRoots: [join(ROOT, "node_modules/@types")],
      paths: { "kvorum-client": [join(ROOT, "dist/types/index.d.ts")] },
    };
    write("compile.json", JSON.stringify({ compilerOptions, files: [README_PROGRAM] }));
    await runNode([COMPILER, "--project", "compile.json"]);
  });

  it("prints what its comments show", async () => {
    await using cluster = await Cluster.form({ servers: 1 });
    const { address } = await cluster.leader();
    const env = { ...process.env, KVORUM_HTTP_ADDR: `${address}:8500` };
    const output = await runNode(["--import", import.meta.resolve("tsx"), README_PROGRAM], env);
    assert.deepEqual(output.trimEnd().split("\n"), readmeCode.match(/(?<=\/\/ Prints ).*/g));
  });
});
