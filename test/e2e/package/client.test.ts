import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import ts from "typescript";
import * as library from "../../../src/index.ts";
import { ROOT } from "../../architecture/files.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";

const PROGRAM = `
import * as library from "kvorum-client";

async function main(): Promise<void> {
  using client = new library.Client({ address: process.argv[2] ?? "" });
  await using leadership = await client.elect("app/leader", { value: "me", ttlMs: 30_000 });
  await using mirror: library.Mirror = await client.mirror("app/");
  await using servers = await client.resolve("consul");
  await client.workloads.remove("absent");
  // An abandoned watch must not keep the process alive.
  await client.watchPrefix("app/").next();
  const leader = mirror.get(leadership.key)?.value.toString();
  const names = Object.keys(library).filter((name) => name !== "default");
  console.log(JSON.stringify({ leader, servers: servers.instances.length, names }));
}
void main();
`;

describe("the client-only package installed in an empty directory", () => {
  let cwd = "";
  const run = (command: string, ...args: readonly string[]): Promise<string> =>
    promisify(execFile)(command, args, { cwd, timeout: 180_000 }).then(
      ({ stdout }) => stdout.trim(),
      (error) => assert.fail(`${error.message}${error.stdout}`),
    );

  before(async () => {
    cwd = createTempDirectory("client-package");
    const archive = await run(process.execPath, join(ROOT, "scripts/build/pack-client.mjs"), cwd);
    writeFileSync(join(cwd, "package.json"), "{}");
    await run("npm", "install", "--offline", "--no-audit", "--cache", join(cwd, "cache"), archive);
  });
  after(() => removeDirectory(cwd));

  it("takes under 1 MiB, with its license and without other packages or native code", (t) => {
    const modules = join(cwd, "node_modules");
    assert.deepEqual(readdirSync(modules).sort(), [".package-lock.json", "kvorum-client"]);
    const paths = readdirSync(modules, { recursive: true, encoding: "utf8" });
    const sizes = paths.map((path) => Math.ceil(statSync(join(modules, path)).size / 4096) * 4);
    const totalKib = sizes.reduce((sum, size) => sum + size);
    t.diagnostic(`${totalKib} KiB in blocks of 4 KiB`);
    assert(totalKib < 1024, `${totalKib} KiB`);
    const read = (path: string): string => readFileSync(join(modules, path), "utf8");
    for (const path of paths.filter((each) => each.endsWith(".js")))
      assert.doesNotMatch(
        read(path),
        /\.node"|__require\(|(from |import\()"(?!node:|\.\/)\w/,
        path,
      );
    assert.equal(JSON.parse(read("kvorum-client/sbom.cdx.json")).bomFormat, "CycloneDX");
    assert.match(read("kvorum-client/LICENSE"), /Permission is hereby granted/);
  });

  it("compiles in a strict project, and runs as an ES module and as CommonJS", async () => {
    const files = ["main.mts", "main.cts"];
    for (const file of files) writeFileSync(join(cwd, file), PROGRAM);
    const compilerOptions = {
      target: "es2022",
      module: "node16",
      strict: true,
      types: ["node"],
      typeRoots: [join(ROOT, "node_modules/@types")],
      skipDefaultLibCheck: true,
    };
    writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
    await run(process.execPath, join(ROOT, "node_modules/typescript/bin/tsc"));
    await using agent = await library.startAgent();
    const { startAgent: _start, loadConfig: _load, ...shared } = library;
    // With the flag, Node loads the package as Jest does.
    for (const args of [
      ["main.mjs"],
      ["main.cjs"],
      ["--no-experimental-require-module", "main.cjs"],
    ]) {
      const result = JSON.parse(await run(process.execPath, ...args, agent.httpAddress));
      assert.deepEqual(result, { leader: "me", servers: 1, names: Object.keys(shared) });
    }
  });

  it("gives import and require the same classes", async () => {
    const program = `import("kvorum-client").then(({ Client }) =>
      console.log(Client === require("kvorum-client").Client))`;
    assert.equal(await run(process.execPath, "-e", program), "true");
  });

  it("has declarations in every resolution mode", () => {
    const { Node10, Node16, NodeNext, Bundler } = ts.ModuleResolutionKind;
    for (const moduleResolution of [Node10, Node16, NodeNext, Bundler]) {
      const found = ts.resolveModuleName(
        "kvorum-client",
        join(cwd, "main.ts"),
        { moduleResolution },
        ts.sys,
      );
      assert.equal(found.resolvedModule?.extension, ".d.ts", String(moduleResolution));
    }
  });
});
