// Writes the V8 code cache of a command line bundle. The cache covers the code that runs while
// the commands' modules load. A fixed hash seed and a large young generation make it reproducible.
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
/** This level takes about 4 s of CPU time, and saves 100 KB over level 5. */
const BROTLI_OPTIONS = { params: { [constants.BROTLI_PARAM_QUALITY]: 10 } };

const [name, ...commands] = process.argv.slice(2);
const terminal = { env: {}, write() {}, print() {}, error() {} };
const createCache = name.endsWith(".chunks") ? await runChunks() : await runCommands();
// V8 accepts a cache only under the flags that were set when it was created.
for (const flag of ["--hash-seed=0", "--min-semi-space-size=0", "--max-semi-space-size=0"])
  setFlagsFromString(flag);
putFile(join(import.meta.dirname, "../../dist", getCachePath(name)), createCache());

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
  const { importChunk, count, listImports } = openChunks(name, (id, script) => {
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
    for (const imported of listImports(id)) serverIds.add(imported);
  }
  return () => {
    const parts = scripts.map((script) =>
      startupScripts.has(script)
        ? script.createCachedData()
        : brotliCompressSync(script.createCachedData(), BROTLI_OPTIONS),
    );
    let end = 0;
    const index = parts.map(({ length }, id) => {
      end += length;
      return { offset: end - length, length, compressed: !startupScripts.has(scripts[id]) };
    });
    return Buffer.concat([Buffer.from(`//${JSON.stringify(index)}\n`), ...parts]);
  };
}
