// The entry point of dist/volume-worker.cjs. See README.md.
import { createInterface } from "node:readline";
import { realClock } from "../../../lib/platform/index.ts";
import { loadFileCalls } from "../archive/index.ts";
import { WORKER_VOLUME_PATH, WorkerJobRunner, type WorkerRequest } from "./worker-jobs.ts";

function print(value: object): void {
  process.stdout.write(`${JSON.stringify(value)}\n`);
}

/** Returns the files that this process needs, other than the Node executable. */
function listLoadedFiles(): readonly string[] {
  const { sharedObjects } = process.report.getReport() as { readonly sharedObjects: string[] };
  // Some distributions build Node with parts of its library in separate files.
  const builtIns = JSON.stringify(process.config).match(/(?<=NODE_SHARED_BUILTIN_\w+=)[^"]+/g);
  const files = [...sharedObjects, ...Object.keys(require.cache), ...(builtIns ?? [])];
  return files.filter((path) => path.startsWith("/") && path !== process.execPath);
}

async function main(): Promise<void> {
  const calls = await loadFileCalls();
  if (process.argv[2] === "--list-files") return print(listLoadedFiles());
  const input = createInterface({ input: process.stdin });
  // The engine closes the input when the agent disconnects.
  input.once("close", () => process.exit(1));
  const line = await new Promise<string>((resolve) => input.once("line", resolve));
  const request: WorkerRequest = JSON.parse(line);
  const tree = { root: WORKER_VOLUME_PATH, calls, idOffset: request.idOffset };
  await new WorkerJobRunner(request, { tree, clock: realClock, emit: print }).run();
}

void main();
