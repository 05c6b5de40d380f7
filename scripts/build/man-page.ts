// Writes dist/kvorum.1, the manual page, from the help of the commands.
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { KVORUM_VERSION } from "../../src/model/version.ts";
import { manPage } from "../manual/man-page.ts";

const dist = join(join(fileURLToPath(import.meta.url), "../../.."), "dist");
const unfinished = join(dist, `.kvorum.1.${process.pid}`);
mkdirSync(dist, { recursive: true });
writeFileSync(unfinished, await manPage(KVORUM_VERSION));
renameSync(unfinished, join(dist, "kvorum.1"));
