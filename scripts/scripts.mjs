// Makes scripts of the modules that esbuild has split the program into: functions that take a way to load the others, and return what the module exports.
// `load.cjs` runs them. Whoever imports a name holds the value that it had then, so nothing may change what it exports.
import { isBuiltin } from "node:module";

/** Stands on the first line of a module, where what it imports goes; all other lines stay where the source map has them. */
export const HEAD = "/* imports */";
const IMPORT = /^import (?:(?:([\w$]+)|\* as ([\w$]+)|\{([^}]*)\}) from )?"([^"]+)";$/gm;
const EXPORT = /^export \{([^}]*)\};$/m;
/**
 * An object literal that begins with a spread and has more. Node 20 gives each object made by `{ ...a, b }` a hidden class of its own: that takes four times the
 * memory, and everything that reads such objects misses its inline caches. `{ ...null, ...a, b }` means the same and does not.
 */
const LEADING_SPREAD = /\{(?=\s+\.\.\.[\w$(!{])(?!\s+\.\.\.[\w$]+\s*\})/g;

/** `packages` are those that are not built in. An `import` or `export` that is not understood stays, and V8 refuses the script. */
export function scriptOf(module, packages) {
  const imports = [];
  const body = withSharedShapes(module)
    .replace(IMPORT, (statement, whole, all, names, from) => {
      const isPart = from.startsWith("./");
      if (!(isPart || isBuiltin(from) || packages.includes(from))) return statement; // an example in a text
      const exports = isPart ? `__load("${partName(from)}")` : `require("${from}")`;
      const into = whole ?? all ?? (names === undefined ? undefined : `{${names.replace(/ as /g, ": ").replace(/\s+/g, " ")}}`);
      imports.push(into === undefined ? `${exports};` : `const ${into} = ${exports};`);
      return statement.replace(/[^\n]+/g, "");
    })
    .replace(/\bimport\("([^"]+)"\)/g, (_, from) => `__later("${partName(from)}")`)
    .replace(EXPORT, (_, names) => `return {${names.replace(/^(\s*)([\w$]+)(?: as ([\w$]+))?/gm, (_, space, own, as) => `${space}${as ?? own}: ${own}`)}};`);
  return body
    .replace(HEAD, () => `(function (__load, __later, require, __url) { "use strict"; ${imports.join(" ")}`)
    .replace(/(\n\/\/# sourceMappingURL=.*)?\s*$/, (map) => `\n})${map}`);
}

/** Rewrites leading spreads, so that the objects made by one literal share a hidden class. */
export function withSharedShapes(module) {
  return module.replace(LEADING_SPREAD, "{ ...null,");
}

/** The name of the file of a module that the bundle names as `./name.js`; that of a package as it is. */
export function partName(from) {
  return from.startsWith("./") ? from.slice(2).replace(/\.js$/, ".cjs") : from;
}

/** A module that exports what a part does. */
export function entryOf(part, exports) {
  return `import { load } from "./load.cjs";\n\nexport const { ${exports.join(", ")} } = load("${part}");\n`;
}
