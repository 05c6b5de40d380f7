import { readdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import ts from "typescript";
import { putFile } from "./put-file.mjs";

const root = join(fileURLToPath(import.meta.url), "../../..");
const source = join(root, "src");
const { options } = ts.parseJsonConfigFileContent(
  ts.readConfigFile(join(root, "tsconfig.json"), ts.sys.readFile).config,
  ts.sys,
  root,
);
const compilerOptions = { ...options, isolatedDeclarations: true, declaration: true };

/**
 * Matches a duplicate declaration. For a method with a computed name, TypeScript 6.0 emits both a
 * method and a property.
 */
const DOUBLE = /^ +(\[Symbol\.\w+\]): \(.*\n(?=[\s\S]*^ +\1\()/gm;

/**
 * Writes declarations to `target` for a file in src/ and the files it references. Each file is
 * transpiled in isolation, which is ten times faster than a full type check but requires explicit
 * types on exports.
 */
export function writeDeclarations(entry, target) {
  const waiting = [join(source, entry)];
  const created = new Set(waiting);
  for (const path of waiting) {
    const { outputText, diagnostics } = ts.transpileDeclaration(readFileSync(path, "utf8"), {
      fileName: path,
      compilerOptions,
    });
    if (diagnostics.length > 0)
      throw new Error(
        ts.formatDiagnostics(diagnostics, {
          getCanonicalFileName: (name) => name,
          getCurrentDirectory: () => root,
          getNewLine: () => "\n",
        }),
      );
    for (const { fileName } of ts.preProcessFile(outputText).importedFiles) {
      const next = fileName.startsWith(".") ? join(dirname(path), fileName) : undefined;
      if (next !== undefined && !created.has(next)) waiting.push(next) && created.add(next);
    }
    const to = join(target, relative(source, path)).replace(/\.ts$/, ".d.ts");
    putFile(to, outputText.replace(DOUBLE, ""));
  }
  for (const name of readdirSync(target, { recursive: true })) {
    if (name.endsWith(".d.ts") && !created.has(join(source, name).replace(/\.d\.ts$/, ".ts")))
      rmSync(join(target, name), { force: true });
  }
}
