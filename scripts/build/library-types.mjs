// Generates the library's declarations in dist/types.
import { fileURLToPath } from "node:url";
import { writeDeclarations } from "./declarations.mjs";

writeDeclarations("index.ts", fileURLToPath(new URL("../../dist/types", import.meta.url)));
