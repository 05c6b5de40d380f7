// Copied to dist/: reads the parts of the program, which `scripts.mjs` has made of esbuild's modules. Node compiles a module from its text at every start. A
// script may bring what V8 made of it before, and that is half of an agent's start. The build keeps it beside each part.
// This file is no module either: the command line starts without Node's loader of modules.
const { readFileSync } = require("node:fs");
const { join } = require("node:path");
const { pathToFileURL } = require("node:url");
const { Script } = require("node:vm");

const url = pathToFileURL(__filename).href;
/** @type {Map<string, { readonly script: Script, readonly exports: object }>} */
const loaded = new Map();

/** What a part exports. The first time it is run, after the parts that it needs. */
function load(name) {
  const known = loaded.get(name);
  if (known !== undefined) return known.exports;
  const filename = join(__dirname, name);
  const cachedData = compiled(`${filename}.v8`);
  const script = new Script(readFileSync(filename, "latin1"), { filename, cachedData });
  const exports = script.runInThisContext()(load, later, require, url);
  loaded.set(name, { script, exports });
  return exports;
}

/** As `import()`, for parts and for packages. */
async function later(name) {
  if (name.endsWith(".cjs")) return load(name);
  const exports = require(name);
  return { ...exports, default: exports };
}

/** V8 refuses what another version of it has made, or one with other options, and compiles the text then. So it does where there is nothing. */
function compiled(path) {
  try {
    return readFileSync(path);
  } catch {
    return undefined;
  }
}

module.exports = { load, loaded };
