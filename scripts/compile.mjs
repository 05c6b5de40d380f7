// Loads every part of dist/ and keeps beside it what V8 compiled for that. What functions do when they are called is compiled at each start: that makes no
// difference to its time. The same source gives the same files: strings hash by a fixed number, and no garbage is collected meanwhile.
//
//     node OPTIONS compile.mjs PART…
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { load, loaded } from "../dist/load.cjs";
import { putFile } from "./put-file.mjs";

const parts = process.argv.slice(2);
for (const name of parts) load(name);
// V8 takes only what it compiled with the options that it has then
for (const option of ["--hash-seed=0", "--min-semi-space-size=0", "--max-semi-space-size=0"]) setFlagsFromString(option);
for (const name of parts) putFile(join(import.meta.dirname, "..", "dist", `${name}.v8`), loaded.get(name).script.createCachedData());
