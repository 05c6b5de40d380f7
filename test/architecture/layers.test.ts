import assert from "node:assert/strict";
import { posix } from "node:path";
import { describe, it } from "node:test";
import { findCycles } from "./cycles.ts";
import { listProjectFiles, omitTypeImports, parseImports, readProjectFile } from "./files.ts";
import {
  ALLOWED_IMPORTS,
  BASE_MODULES,
  BROWSER_FILES,
  EXTENDED_MODULES,
  EXTRA_ENTRY_POINTS,
  findModule,
  LAYERS,
  PURE_MODULES,
  WORKLOAD_IMPORTERS,
} from "./modules.ts";

/** This limit may only fall, so that the store stays readable without the orchestrator. */
const MAX_MIXED_SERVER_FILES = 10;

const sources = listProjectFiles().filter(
  (path) => path.startsWith("src/") && /\.tsx?$/.test(path),
);

describe("the module table", () => {
  it("assigns every source file to a module", () => {
    assert.deepEqual(
      sources.filter((path) => findModule(path) === undefined),
      [],
    );
  });

  it("has no cycle", () => {
    assert.deepEqual(findCycles(new Map(Object.entries(ALLOWED_IMPORTS))), []);
  });

  it("allows no import from a higher layer", () => {
    const getLayer = (name: string): number => LAYERS.indexOf(name.replace(/\/.*/, ""));
    const upward = Object.entries(ALLOWED_IMPORTS).flatMap(([name, imports]) =>
      imports
        .filter((other) => getLayer(other) > getLayer(name))
        .map((other) => `${name} imports ${other}`),
    );
    assert.deepEqual(upward, []);
  });
});

describe("imports", () => {
  it("follow the module table", () => {
    const violations = sources.flatMap((path) =>
      parseImports(readProjectFile(path)).flatMap((specifier) => checkImport(path, specifier)),
    );
    assert.deepEqual(violations, []);
  });

  it("bring no code from other modules or from Node into the UI", () => {
    const violations = sources
      .filter(runsInBrowser)
      .flatMap((path) => findForeignCode(path, readProjectFile(path)));
    assert.deepEqual(violations, []);
  });

  it("lead into the workloads only from the listed files, of which none is in the store's core", () => {
    const importers = sources.filter(
      (path) => !isInWorkloads(path) && listLocalImports(path).some(isInWorkloads),
    );
    assert.deepEqual(importers.toSorted(), WORKLOAD_IMPORTERS);
    assert.deepEqual(
      importers.filter((path) => /^src\/(lib|model|cluster|server)\//.test(path)),
      [],
    );
  });

  it("bring no workload code into consensus, discovery or recovery", () => {
    const store = /^src\/(cluster|api\/dns|agent\/discovery|daemon\/recovery)\//;
    assert.deepEqual(listWorkloadImporters(store), []);
  });

  it("bring the workload model into few files of the server outside its workloads directories", () => {
    const importers = listWorkloadImporters(/^src\/server\/(?!(state\/)?workloads\/)/);
    assert.ok(importers.length <= MAX_MIXED_SERVER_FILES, importers.join("\n"));
  });

  it("form no cycle between files, even when type-only imports are counted", () => {
    const files = listProjectFiles().filter((path) => /\.(tsx?|mjs)$/.test(path));
    assert.deepEqual(findCycles(new Map(files.map((path) => [path, listLocalImports(path)]))), []);
  });
});

describe("the import checks", () => {
  it("detect an import cycle", () => {
    const imports = { a: ["b"], b: ["c", "d"], c: ["a"], d: ["e"], e: [], f: ["f"] };
    assert.deepEqual(findCycles(new Map(Object.entries(imports))), [["a", "b", "c"], ["f"]]);
  });

  it("let the UI import types from the model, but no values", () => {
    const check = (source: string) => findForeignCode("src/ui/x.tsx", source).length;
    assert.equal(check('import type { A } from "../model/index.ts";'), 0);
    assert.equal(check('import { type A } from "../model/index.ts";'), 1);
    assert.equal(check('import { a } from "node:os";'), 1);
    assert.equal(check("const text = Buffer.from(bytes);"), 1);
    assert.equal(checkImport("src/ui/x.tsx", "../lib/util/json.ts").length, 1);
  });

  it("detect an import that the module table forbids", () => {
    assert.equal(checkImport("src/lib/util/x.ts", "../../server/index.ts").length, 1);
    assert.equal(checkImport("src/server/x.ts", "../cluster/raft/driver.ts").length, 1);
    assert.equal(checkImport("src/server/x.ts", "../../test/support/until.ts").length, 1);
    assert.equal(checkImport("src/server/state/x.ts", "node:fs").length, 1);
    assert.equal(checkImport("src/cli/x.ts", "../workloads/cli/top.ts").length, 1);
    assert.equal(checkImport("src/cluster/raft/x.ts", "./core/core.ts").length, 0);
    assert.equal(checkImport("src/server/x.ts", "../lib/util/scope.ts").length, 0);
  });
});

/** Lists the code that a UI file uses from other modules or from Node, whose types it can see. */
function findForeignCode(path: string, source: string): readonly string[] {
  const imports = parseImports(omitTypeImports(source)).filter((specifier) =>
    specifier.startsWith(".")
      ? !runsInBrowser(posix.join(posix.dirname(path), specifier))
      : specifier.startsWith("node:"),
  );
  const globals = source.match(/\b(Buffer|process)\.[a-z]\w*|\bsetImmediate\b/g) ?? [];
  return [...imports, ...globals].map((used) => `${path} uses ${used}`);
}

function runsInBrowser(path: string): boolean {
  return findModule(path) === "ui" || BROWSER_FILES.includes(path);
}

function isInWorkloads(path: string): boolean {
  return path.startsWith("src/workloads/");
}

function listWorkloadImporters(directories: RegExp): readonly string[] {
  const isWorkloadModel = (path: string) => /^src\/model\/(workload|kubernetes)\//.test(path);
  return sources.filter(
    (path) => directories.test(path) && listLocalImports(path).some(isWorkloadModel),
  );
}

function listLocalImports(path: string): readonly string[] {
  return parseImports(readProjectFile(path))
    .filter((specifier) => specifier.startsWith("."))
    .map((specifier) => posix.join(posix.dirname(path), specifier));
}

function checkImport(path: string, specifier: string): readonly string[] {
  const importer = findModule(path) ?? "";
  if (!specifier.startsWith(".")) {
    return PURE_MODULES.includes(importer)
      ? [`${path} is in a pure module, but imports ${specifier}`]
      : [];
  }
  const target = posix.join(posix.dirname(path), specifier);
  const imported = findModule(target);
  if (imported === undefined) return [`${path} imports ${specifier} from outside src/`];
  if (imported === importer || (BASE_MODULES.includes(imported) && importer !== "ui")) return [];
  if (BROWSER_FILES.includes(target)) return [];
  if (isInWorkloads(target) && WORKLOAD_IMPORTERS.includes(path)) return [];
  if (!ALLOWED_IMPORTS[importer]?.includes(imported))
    return [`${path}: ${importer} may not import ${imported}`];
  const isPublic =
    imported === `${importer}/core` ||
    imported === EXTENDED_MODULES[importer] ||
    target === `src/${imported}/index.ts` ||
    EXTRA_ENTRY_POINTS.includes(target);
  return isPublic ? [] : [`${path} must import ${imported} through its index.ts`];
}
