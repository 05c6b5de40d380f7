// The entry point of a job's process: loads the test files named in its arguments.
import { pathToFileURL } from "node:url";

for (const file of process.argv.splice(2)) await import(pathToFileURL(file).href);
