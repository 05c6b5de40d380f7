// Runs the CLI bundle with the V8 code cache that the build stores next to the bundle. Node 20 has
// no built-in compile cache, and without a cache an agent takes about 40% more CPU time to start.
// The build copies this file to dist/.
const { readFileSync, statSync } = require("node:fs");
const { join } = require("node:path");
const { Script } = require("node:vm");

/** Runs the bundle, a function expression, and returns its exports and the compiled script. */
function load(name) {
  const filename = join(__dirname, name);
  // Reading with an encoding would leave about 2 MB more in the C heap.
  const source = readFileSync(filename).toString();
  const script = new Script(source, { filename, cachedData: readCache(filename) });
  const bundle = { exports: {} };
  script.runInThisContext()(bundle, bundle.exports, require, filename);
  return { exports: bundle.exports, script };
}

/**
 * Returns the path of a bundle's code cache for the running build of Node. V8 checks only its own
 * version, so it accepts the cache of another Node release with different patches, and can crash.
 */
function getCachePath(bundle) {
  return `${bundle}.${process.version}-${process.arch}-${statSync(process.execPath).size}.v8`;
}

function readCache(bundle) {
  try {
    return readFileSync(getCachePath(bundle));
  } catch {
    return undefined; // The cache is optional.
  }
}

module.exports = { getCachePath, load };
