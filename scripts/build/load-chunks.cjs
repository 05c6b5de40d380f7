// Runs the bundle of `kvorum agent`, whose chunks are compiled when they are first imported. The
// bundle, its code cache and the AWS SDK stay open, so that an agent can still load them after an
// upgrade has deleted its files. The build copies this file to dist/.
const { openSync, readFileSync, readSync } = require("node:fs");
const { join } = require("node:path");
const { setImmediate: yieldToEventLoop } = require("node:timers/promises");
const { pathToFileURL } = require("node:url");
const { compileFunction, Script } = require("node:vm");
const { getCachePath } = require("./load.cjs");

/** Upper bound for the length of the index line of a bundle or a code cache. */
const MAX_INDEX_BYTES = 65_536;
/** How long an import may evaluate chunks before it lets other work run. */
const SLICE_NS = 5_000_000n;

/**
 * Returns `importChunk`, which resolves with the exports of a chunk, the number of chunks, and the
 * open bundle. The entry point is chunk 0. `onCompiled` receives each chunk's ID and script.
 */
function openChunks(name, onCompiled = () => undefined) {
  const filename = join(__dirname, name);
  const url = pathToFileURL(filename).href;
  const bundle = openIndexed(filename);
  const cache = openCache(filename);
  const loadAwsSdk = openModule(join(__dirname, "aws-sdk.cjs"));
  const chunks = [];

  function evaluate(id) {
    const script = new Script(bundle.read(id).toString(), {
      filename,
      lineOffset: bundle.index[id].line,
      cachedData: cache?.read(id),
    });
    onCompiled(id, script);
    chunks[id] = script.runInThisContext()(require, url, importChunk, importChunkNow, loadAwsSdk);
  }

  /** Adds the chunks that `id` needs and that have not run yet, each after its imports. */
  function listMissing(id, missing) {
    if (chunks[id] !== undefined || missing.has(id)) return missing;
    for (const imported of bundle.index[id].imports) listMissing(imported, missing);
    return missing.add(id);
  }

  function importChunkNow(id) {
    if (chunks[id] === undefined) evaluate(id);
    return chunks[id];
  }

  async function importChunk(id) {
    let sliceStart = process.hrtime.bigint();
    for (const next of listMissing(id, new Set())) {
      if (process.hrtime.bigint() - sliceStart > SLICE_NS) {
        await yieldToEventLoop();
        sliceStart = process.hrtime.bigint();
      }
      importChunkNow(next);
    }
    return chunks[id];
  }

  return { importChunk, count: bundle.index.length, bundle };
}

/**
 * Opens a file whose first line is `//` and a JSON list with the offset and length of each part,
 * and whether it is compressed.
 */
function openIndexed(path) {
  const fd = openSync(path, "r");
  const readAt = (position, length) => {
    const bytes = Buffer.allocUnsafeSlow(length);
    return bytes.subarray(0, readSync(fd, bytes, 0, length, position));
  };
  const head = readAt(0, MAX_INDEX_BYTES);
  const start = head.indexOf("\n") + 1;
  const index = JSON.parse(head.toString("utf8", "//".length, start));
  const read = (id) => {
    const bytes = readAt(start + index[id].offset, index[id].length);
    return index[id].compressed ? require("node:zlib").brotliDecompressSync(bytes) : bytes;
  };
  return { index, read };
}

/** Opens a CommonJS file. Returns a function, to be called once, that returns its exports. */
function openModule(filename) {
  const fd = openSync(filename, "r");
  return () => {
    const loaded = { exports: {} };
    const source = readFileSync(fd).toString();
    const run = compileFunction(source, ["module", "exports", "require"], { filename });
    run(loaded, loaded.exports, require);
    return loaded.exports;
  };
}

function openCache(bundle) {
  try {
    return openIndexed(getCachePath(bundle));
  } catch {
    return undefined; // The cache is optional.
  }
}

module.exports = { openChunks };
