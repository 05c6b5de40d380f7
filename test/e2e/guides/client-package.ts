import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ROOT } from "../../architecture/files.ts";

/** Files that make the built library importable as `kvorum-client`, beside `zod`. */
export const CLIENT_PACKAGE_FILES: ReadonlyMap<string, string> = new Map([
  ["node_modules/kvorum-client/package.json", '{ "type": "module", "exports": "./index.js" }'],
  [
    "node_modules/kvorum-client/index.js",
    `export * from "${pathToFileURL(join(ROOT, "dist/index.js"))}";`,
  ],
  ["node_modules/zod/package.json", '{ "type": "module", "exports": "./index.js" }'],
  ["node_modules/zod/index.js", `export * from "${import.meta.resolve("zod")}";`],
]);
