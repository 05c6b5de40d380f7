// Selects the tests of a release that use Kvorum as a program of its users does.
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { omitTypeImports, parseImports } from "../../../test/architecture/files.ts";
import { findTestFiles } from "../jobs.ts";
import { CURRENT_MODULES } from "./tree.ts";

const DIRECTORIES = /^test\/(unit|conformance|e2e\/(cluster|guides))\//;
/** These test durability and consistency under faults, rather than the interface. */
const FAULT_TESTS =
  /^test\/e2e\/cluster\/(counter-failover|disk|guarantees|kill|partition|replay|restart|sync-trace)\./;

/** A test gets a real agent from one of these. */
const AGENT_MODULES = ["src/index.ts", "test/support/programs.ts"];

/** Helpers and tables that tests may import from their own release. They start no agent. */
const HELPER_PREFIXES = [
  "src/api/client/",
  "src/api/consul/routes/index.ts",
  "src/cli/commands.ts",
  "src/daemon/config/schema/",
  "src/lib/",
  "src/model/",
];

/** Returns the test files of the release in `tree` that make up the contract. */
export async function selectContractFiles(tree: string): Promise<string[]> {
  const passesUrl = pathToFileURL(join(tree, "scripts/test/passes.ts"));
  const { findPass }: typeof import("../passes.ts") = await import(passesUrl.href);
  return findTestFiles(tree)
    .filter((file) => DIRECTORIES.test(file) && !FAULT_TESTS.test(file))
    .filter((file) => findPass(file) === "unit" || findPass(file) === "store")
    .filter((file) => {
      const modules = listImportedModules(tree, file);
      return modules.some((path) => AGENT_MODULES.includes(path)) && !modules.some(isInternal);
    });
}

function isInternal(path: string): boolean {
  const isHelper = HELPER_PREFIXES.some((prefix) => path.startsWith(prefix));
  return path.startsWith("src/") && !CURRENT_MODULES.includes(path) && !isHelper;
}

/** Returns what a test imports, directly or through its helpers, without descending into `src`. */
export function listImportedModules(tree: string, file: string): string[] {
  const modules = new Set([file]);
  for (const path of modules) {
    // An import of a missing file is part of a program that the test writes.
    if (path.startsWith("src/") || !existsSync(join(tree, path))) continue;
    const source = omitTypeImports(readFileSync(join(tree, path), "utf8"));
    for (const specifier of parseImports(source))
      if (specifier.startsWith(".")) modules.add(join(dirname(path), specifier));
  }
  return [...modules];
}
