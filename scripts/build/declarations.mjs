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
const NAMED_REFERENCE = /^(import|export) (?:type )?\{([^}]*)\} from "([^"]*)";\n/gm;
const ALL_NAMES = "*";

/**
 * Writes declarations to `target` for a file in src/ and the files it references. Each file is
 * transpiled in isolation, which is ten times faster than a full type check but requires explicit
 * types on exports.
 */
export function writeDeclarations(entry, target) {
  const entryPath = join(source, entry);
  const transpiled = new Map();
  const outputs = new Map();
  /** The names that the declarations so far use of each file. */
  const usedNames = new Map([[entryPath, new Set([ALL_NAMES])]]);
  const waiting = [entryPath];
  for (const path of waiting) {
    if (!transpiled.has(path)) transpiled.set(path, transpile(path));
    const text = omitUnusedReExports(transpiled.get(path), usedNames.get(path));
    outputs.set(path, text);
    for (const [specifier, names] of listReferences(text)) {
      const next = join(dirname(path), specifier);
      const known = usedNames.get(next);
      if (known !== undefined && names.every((name) => known.has(name))) continue;
      usedNames.set(next, new Set([...(known ?? []), ...names]));
      waiting.push(next);
    }
  }
  for (const [path, text] of outputs)
    putFile(join(target, relative(source, path)).replace(/\.ts$/, ".d.ts"), text);
  for (const name of readdirSync(target, { recursive: true })) {
    if (name.endsWith(".d.ts") && !outputs.has(join(source, name).replace(/\.d\.ts$/, ".ts")))
      rmSync(join(target, name), { force: true });
  }
}

function transpile(path) {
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
  return outputText.replace(DOUBLE, "");
}

/** Keeps a module's index.ts from bringing its internal files into the package. */
function omitUnusedReExports(text, used) {
  if (used.has(ALL_NAMES)) return text;
  return text.replace(NAMED_REFERENCE, (statement, keyword, list) => {
    const isUsed = parseNames(list).some((words) => used.has(words.at(-1)));
    return keyword === "import" || isUsed ? statement : "";
  });
}

/** Lists the local files that declarations refer to, each with the names that they use of it. */
function listReferences(text) {
  const named = Array.from(text.matchAll(NAMED_REFERENCE), ([, , list, specifier]) => [
    specifier,
    parseNames(list).map(([name]) => name),
  ]);
  const { importedFiles } = ts.preProcessFile(text.replace(NAMED_REFERENCE, ""));
  const others = importedFiles.map(({ fileName }) => [fileName, [ALL_NAMES]]);
  return [...named, ...others].filter(([specifier]) => specifier.startsWith("."));
}

/** Parses `a, type B, c as d` into each name, followed by its alias if it has one. */
function parseNames(list) {
  const items = list.split(",").map((item) => item.trim().replace(/^type /, ""));
  return items.filter((item) => item !== "").map((item) => item.split(" as "));
}
