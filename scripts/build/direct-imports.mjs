// An esbuild plugin that redirects imports from a module's index.ts to the files that define the
// names. When esbuild splits code, it treats everything behind an index.ts as needed by each
// importer, so one constant from the orchestrator would load all of it.
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const INDEX_IMPORT = /^import \{([^}]*)\} from "(\.[^"]*\/index\.ts)";/gm;
const RE_EXPORT = /^export (?:\{([^}]*)\}|\*) from "(\.[^"]*)";/gm;
const DECLARATION = /^export (?:async |abstract )?(?:const|class|function\*?) (\w+)/gm;

export function directImports() {
  const cache = new Map();
  /** Maps each value that a file exports to the file and name of its definition. */
  function listExports(path) {
    if (cache.has(path)) return cache.get(path);
    const source = readFileSync(path, "utf8");
    const found = new Map();
    for (const [, name] of source.matchAll(DECLARATION)) found.set(name, { path, name });
    for (const [, list, from] of source.matchAll(RE_EXPORT)) {
      const target = join(dirname(path), from);
      const inner = listExports(target);
      if (list === undefined) for (const [name, origin] of inner) found.set(name, origin);
      else
        for (const [name, alias] of parseNames(list))
          found.set(alias, inner.get(name) ?? { path: target, name });
    }
    cache.set(path, found);
    return found;
  }
  function rewrite(path) {
    return readFileSync(path, "utf8").replace(INDEX_IMPORT, (statement, list, from) => {
      const index = join(dirname(path), from);
      const imports = parseNames(list).map(([name, alias]) => {
        const origin = listExports(index).get(name) ?? { path: index, name };
        return `import { ${origin.name} as ${alias} } from ${JSON.stringify(origin.path)};`;
      });
      // Keep the line numbers, for source maps.
      return imports.join("") + statement.replace(/[^\n]/g, "");
    });
  }
  return {
    name: "direct-imports",
    setup(builder) {
      builder.onLoad({ filter: /\.ts$/ }, ({ path }) => ({
        contents: rewrite(path),
        loader: "ts",
      }));
    },
  };
}

/** Parses `a, type B, c as d` into the name and alias of each value. */
function parseNames(list) {
  const items = list.split(",").map((item) => item.trim());
  return items
    .filter((item) => item !== "" && !item.startsWith("type "))
    .map((item) => item.split(" as "))
    .map(([name, alias = name]) => [name, alias]);
}
