import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { type BenchContext, type RunningContestant, withClusters } from "./contestants.ts";
import { fill, keyName } from "./fill.ts";

const VALUE_BYTES = 100;
const TIMEOUT_MS = 600_000;
const CUTOVER_KEYS = 100_000;

/** Measures the gap of a client swap and the pause of a cutover, in both directions. Needs root. */
export async function benchCutover({ figures, manyKeys, rounds }: BenchContext): Promise<void> {
  const script = fileURLToPath(new URL("cutover.ts", import.meta.url));
  const isolate = ["--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];
  const counts = [Math.min(CUTOVER_KEYS, manyKeys), rounds].map(String);
  const args = [...isolate, process.execPath, "--import", "tsx", script, ...counts];
  for (const line of execFileSync("unshare", args, { encoding: "utf8" }).trim().split("\n")) {
    const { name, seconds } = JSON.parse(line);
    figures.add(0, name, "s", "less", seconds);
  }
}

/**
 * Takes a Consul snapshot of a million keys and measures how long a new server of each program
 * takes to restore it.
 */
export async function benchMigration(bench: BenchContext): Promise<void> {
  const peers = bench.contestants.filter(({ at }) => at > 0).map((peer) => ({ ...peer, at: 0 }));
  let snapshot: Buffer | undefined;
  await withClusters({ ...bench, contestants: peers }, { servers: 1 }, async ([peer]) => {
    if (peer === undefined) throw new Error("The migration section needs Consul (--peer)");
    const server = await peer.leader();
    await fill(server, "million", { keys: bench.manyKeys, valueBytes: VALUE_BYTES });
    snapshot = (await server.api.request("GET", "/v1/snapshot", { timeoutMs: TIMEOUT_MS })).body;
  });
  await withClusters(bench, { servers: 1 }, async (contestants) => {
    for (const contestant of contestants) await restore(bench, contestant, snapshot ?? Buffer.of());
  });
}

async function restore(
  bench: BenchContext,
  contestant: RunningContestant,
  snapshot: Buffer,
): Promise<void> {
  const keys = bench.manyKeys.toLocaleString("en-US");
  const add = (name: string, unit: string, value: number): void =>
    bench.figures.add(contestant.at, `${name} (${keys} keys)`, unit, "less", value);
  const { api, process: program } = await contestant.leader();
  const [startedAt, cpuBeforeMs] = [performance.now(), program.cpuTimeMs()];
  const { status, body } = await api.request("PUT", "/v1/snapshot", {
    body: snapshot,
    timeoutMs: TIMEOUT_MS,
  });
  if (status !== 200) throw new Error(`Restore failed: ${status} ${body.toString()}`);
  if ((await api.get(keyName("million", bench.manyKeys - 1))) === undefined)
    throw new Error("The last key is missing after the restore");
  add("restore of a Consul snapshot", "s", (performance.now() - startedAt) / 1000);
  add("CPU time of the restore", "s", (program.cpuTimeMs() - cpuBeforeMs) / 1000);
  const peakKb = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${program.pid}/status`, "utf8"))?.[1];
  add("peak memory during the restore", "MB", (Number(peakKb) * 1024) / 1e6);
}
