// Writes the V8 code cache of a command line bundle. The cache covers the code that runs while
// the commands' modules load. A fixed hash seed and a large young generation make it reproducible.
// In the agent's bundle and its cache, it also compresses the parts that a start does not need.
//
//     node OPTIONS compile.mjs BUNDLE COMMAND...
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { brotliCompressSync, constants } from "node:zlib";
import { getCachePath, load } from "../../dist/load.cjs";
import { openChunks } from "../../dist/load-chunks.cjs";
import { putFile } from "./put-file.mjs";

/** Only a server imports these, and it does so at every start. */
const SERVER_ENTRY_POINTS = ["startServerAgent", "createOnDemandOrchestrator"];
/** A higher level saves a few percent, and takes several seconds longer. */
const BROTLI_OPTIONS = { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } };
const DIST = join(import.meta.dirname, "../../dist");

const [name, ...commands] = process.argv.slice(2);
const terminal = { env: {}, write() {}, print() {}, error() {} };
const createCache = name.endsWith(".chunks") ? await runChunks() : await runCommands();
// V8 accepts a cache only under the flags that were set when it was created.
for (const flag of ["--hash-seed=0", "--min-semi-space-size=0", "--max-semi-space-size=0"])
  setFlagsFromString(flag);
putFile(join(DIST, getCachePath(name)), createCache());

async function runCommands() {
  const { exports: cli, script } = load(name);
  for (const command of commands) await cli.runCli([command, "-help"], terminal);
  return () => script.createCachedData();
}

/**
 * Runs every chunk of the agent's bundle. Its cache has the same layout as the bundle. The parts
 * that an agent does not need at startup are compressed, which keeps the package small.
 */
async function runChunks() {
  const scripts = [];
  const { importChunk, count, bundle } = openChunks(name, (id, script) => {
    scripts[id] = script;
  });
  await (await importChunk(0)).runCli(["agent", "-help"], terminal);
  const startupScripts = new Set(scripts);
  const serverIds = new Set();
  for (let id = 0; id < count; id++) {
    const exported = await importChunk(id);
    if (SERVER_ENTRY_POINTS.some((entry) => entry in exported)) serverIds.add(id);
  }
  for (const id of serverIds) {
    startupScripts.add(scripts[id]);
    for (const imported of bundle.index[id].imports) serverIds.add(imported);
  }
  const isCompressed = (id) => !startupScripts.has(scripts[id]);
  const sources = bundle.index.map((entry, id) => ({ entry, bytes: bundle.read(id) }));
  putFile(join(DIST, name), packParts(sources, isCompressed));
  return () => {
    const caches = scripts.map((script) => ({ entry: {}, bytes: script.createCachedData() }));
    return packParts(caches, isCompressed);
  };
}

/** Returns a file that `load-chunks.cjs` reads: an index with each part's entry, and the parts. */
function packParts(parts, isCompressed) {
  const contents = parts.map(({ bytes }, id) =>
    isCompressed(id) ? brotliCompressSync(bytes, BROTLI_OPTIONS) : bytes,
  );
  let end = 0;
  const index = contents.map(({ length }, id) => {
    end += length;
    return { ...parts[id].entry, offset: end - length, length, compressed: isCompressed(id) };
  });
  return Buffer.concat([Buffer.from(`//${JSON.stringify(index)}\n`), ...contents]);
}
