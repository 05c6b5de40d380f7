import { readdirSync, readFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { dirname, join } from "node:path";
import ts from "typescript";
import { listSections, ROOT } from "./bundle.ts";
import { BUNDLE_NAME, getBundle } from "./sandbox.ts";

interface FileCoverage {
  readonly path: string;
  readonly total: number;
  readonly executed: number;
  /** The named functions that are in the bundle but did not run. */
  readonly missed: readonly string[];
}

/**
 * Starts V8's function coverage. Returns a function that reports on the given directories and their
 * subdirectories, or their files. Totals come from the sources, so they include code never loaded.
 */
export async function startCoverage(): Promise<
  (directories: readonly string[], byFile: boolean) => Promise<string>
> {
  const session = new Session();
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.startPreciseCoverage", { callCount: false, detailed: false });
  return async (directories, byFile) => {
    const { result } = await session.post("Profiler.takePreciseCoverage");
    session.disconnect();
    const scripts = result.filter(({ url }) => url.endsWith(BUNDLE_NAME));
    const ranges = scripts.flatMap(({ functions }) => functions.flatMap((each) => each.ranges));
    // V8 and TypeScript agree on where a function ends. Curried functions share their end.
    const startsByEnd = new Map<number, number[]>();
    for (const { startOffset, endOffset } of ranges.filter(({ count }) => count > 0))
      startsByEnd.set(endOffset, [...(startsByEnd.get(endOffset) ?? []), startOffset]);
    const measure = createMeasurer(await getBundle(), startsByEnd);
    return directories.flatMap((each) => formatDirectory(each, measure, byFile)).join("\n");
  };
}

function createMeasurer(
  code: string,
  startsByEnd: ReadonlyMap<number, readonly number[]>,
): (path: string) => FileCoverage {
  const sections = listSections(code);
  return (path) => {
    const bundled = sections.flatMap(({ path: other, offset }, at) => {
      if (other !== path) return [];
      const functions = listFunctions(code.slice(offset, sections[at + 1]?.offset));
      return functions.map(({ name, start, end }) => ({
        name,
        hasRun: startsByEnd.get(offset + end)?.some((each) => each >= offset + start) === true,
      }));
    });
    return {
      path,
      total: listFunctions(readFileSync(join(ROOT, path), "utf8")).length,
      executed: bundled.filter(({ hasRun }) => hasRun).length,
      missed: bundled.filter(({ hasRun, name }) => !hasRun && name !== "").map(({ name }) => name),
    };
  };
}

/** Lists the functions, methods, accessors and callbacks, except those that the bundler adds. */
function listFunctions(code: string): readonly { name: string; start: number; end: number }[] {
  const functions: { name: string; start: number; end: number }[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && isBundlerCall(node)) return;
    if (ts.isFunctionLike(node) && "body" in node && node.body !== undefined) {
      const name = ts.getNameOfDeclaration(node)?.getText() ?? "";
      if (!name.startsWith('"src/')) functions.push({ name, start: node.pos, end: node.end });
    }
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile("file.ts", code, ts.ScriptTarget.Latest, true));
  return functions;
}

/** Recognizes the bundler's table of exports, and its replacement for a dynamic import. */
function isBundlerCall({ expression, arguments: [first] }: ts.CallExpression): boolean {
  return (
    expression.getText() === "__export" || /^\(\) => (\(init_|__toESM)/.test(first?.getText() ?? "")
  );
}

function formatDirectory(
  directory: string,
  measure: (path: string) => FileCoverage,
  byFile: boolean,
): readonly string[] {
  const names = readdirSync(join(ROOT, directory), { recursive: true, encoding: "utf8" });
  const sources = names.filter((name) => name.endsWith(".ts")).sort();
  const files = sources.map((name) => measure(join(directory, name)));
  const incomplete = files.filter(({ executed, total }) => executed < total);
  const parents = [...new Set(files.map(({ path }) => dirname(path)))];
  const details = byFile
    ? incomplete.map((file) => formatRow(`  ${file.path} ${file.missed.join(" ")}`, [file]))
    : parents.map((parent) =>
        formatRow(
          `  ${parent}/*.ts`,
          files.filter(({ path }) => dirname(path) === parent),
        ),
      );
  return [formatRow(directory, files), ...details];
}

function formatRow(label: string, files: readonly FileCoverage[]): string {
  const executed = files.reduce((sum, file) => sum + file.executed, 0);
  const total = files.reduce((sum, file) => sum + file.total, 0);
  const percent = ((100 * executed) / Math.max(1, total)).toFixed(1);
  return `${percent.padStart(5)}% ${`${executed}/${total}`.padStart(9)} ${label}`;
}
