import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { createTempDirectory } from "../support/processes.ts";
import { ROOT } from "./files.ts";

const INPUTS = [
  "src/model/schemas.json",
  "src/lib/worker.mjs",
  "scripts/build/ui.mjs",
  "bin/kvorum",
];
const LOCK = JSON.stringify({ packages: {} });

/** Creates a checkout whose build is current, and whose build script only records that it ran. */
function createCheckout(t: TestContext): string {
  const root = createTempDirectory("stale-build");
  t.after(() => rmSync(root, { recursive: true }));
  const files = {
    ...Object.fromEntries(INPUTS.map((name) => [name, ""])),
    "package.json": "{}",
    "package-lock.json": LOCK,
    "node_modules/.package-lock.json": LOCK,
    "scripts/build/main.mjs": 'import fs from "node:fs"; fs.writeFileSync("dist/main.cjs", "new");',
    "dist/main.cjs": "old",
    "dist/.built": "main.cjs\nindex.js",
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
  for (const name of ["scripts/build/ensure-installed.mjs", "scripts/build/portability.mjs"])
    copyFileSync(join(ROOT, name), join(root, name));
  for (const name of readdirSync(root, { recursive: true, encoding: "utf8" }))
    utimesSync(join(root, name), 1_000, 1_000);
  return root;
}

function prepare(root: string, variables = {}, args: string[] = []): string {
  const env = { ...process.env, ...variables };
  execFileSync(process.execPath, [join(root, "scripts/build/ensure-installed.mjs"), ...args], {
    env,
    stdio: "pipe",
  });
  return readFileSync(join(root, "dist/main.cjs"), "utf8");
}

describe("preparing a checkout [slow]", () => {
  it("keeps a build that is as new as its inputs", (t) => {
    assert.equal(prepare(createCheckout(t)), "old");
  });

  it("completes a minimal build unless the command accepts one", (t) => {
    const root = createCheckout(t);
    writeFileSync(join(root, "dist/.built"), "main.cjs");
    assert.equal(prepare(root, {}, ["--minimal"]), "old");
    assert.equal(prepare(root), "new");
  });

  it("completes an interrupted build", (t) => {
    const root = createCheckout(t);
    rmSync(join(root, "dist/.built"));
    assert.equal(prepare(root), "new");
  });

  // The checkout lacks the scripts for types and the man page, so `prepare` fails if it runs them.
  it("completes an interrupted installation, and then builds only the program", (t) => {
    const root = createCheckout(t);
    rmSync(join(root, "node_modules/.package-lock.json"));
    const script = "scripts/build/prepare.mjs";
    copyFileSync(join(ROOT, script), join(root, script));
    const npm = join(root, "npm-cli.js");
    writeFileSync(npm, `require("node:fs").writeFileSync("installed", ""); import("./${script}");`);

    assert.equal(prepare(root, { npm_execpath: npm }), "new");
    assert(existsSync(join(root, "installed")));
  });

  for (const name of INPUTS)
    it(`rebuilds after an edit of ${name}`, (t) => {
      const root = createCheckout(t);
      writeFileSync(join(root, name), "edited");
      assert.equal(prepare(root), "new");
    });
});
