// Runs the CLI bundle with the V8 code cache that the build stores next to the bundle. Node 20 has
// no built-in compile cache, and without a cache an agent takes about 40% more CPU time to start.
// The build copies this file to dist/.
const { readFileSync } = require("node:fs");
const { join } = require("node:path");
const { Script } = require("node:vm");

/** Runs the bundle, a function expression, and returns its exports and the compiled script. */
function load(name) {
  const filename = join(__dirname, name);
  // Reading with an encoding would leave about 2 MB more in the C heap.
  const source = readFileSync(filename).toString();
  // V8 ignores a cache from another version of Node, and compiles the source instead.
  const script = new Script(source, { filename, cachedData: readCache(`${filename}.v8`) });
  const bundle = { exports: {} };
  script.runInThisContext()(bundle, bundle.exports, require, filename);
  return { exports: bundle.exports, script };
}

function readCache(path) {
  try {
    return readFileSync(path);
  } catch {
    return undefined; // The cache is optional.
  }
}

module.exports = { load };
