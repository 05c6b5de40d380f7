// Records cases on the cluster that KUBECONFIG names, or replays them there. See ../README.md.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { gzipSync } from "node:zlib";
import { KubeClient } from "./client.ts";
import { readRecording, recordCase, replayCase } from "./execute.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { jobs: { type: "string", default: "4" }, timeout: { type: "string", default: "120" } },
});
const [command, file, ...names] = positionals;
const kubeconfig = process.env["KUBECONFIG"];
if (kubeconfig === undefined || file === undefined || !["record", "replay"].includes(command ?? ""))
  throw new Error("Usage: KUBECONFIG=FILE run.ts record|replay RECORDING [FAMILY-SEED...]");
const client = new KubeClient(readFileSync(kubeconfig, "utf8"));
const recording = { ...(existsSync(file) && readRecording(file)) };
const queue = names.length > 0 ? names : Object.keys(recording);

async function runCase(name: string, path: string): Promise<readonly string[]> {
  if (command === "replay")
    return replayCase(client, name, recording[name] ?? [], Number(values.timeout) * 1000);
  recording[name] = await recordCase(client, name);
  writeFileSync(path, gzipSync(JSON.stringify(recording)));
  return [];
}

await Promise.all(
  Array.from({ length: Number(values.jobs) }, async () => {
    for (let name = queue.shift(); name !== undefined; name = queue.shift()) {
      const problems = await runCase(name, file).catch((error: unknown) => [String(error)]);
      console.log([...problems, `${name}: ${problems.length === 0 ? "ok" : "FAILED"}`].join("\n"));
      if (problems.length > 0) process.exitCode = 1;
    }
  }),
);
