import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { BenchContext } from "./contestants.ts";

const CUTOVER_KEYS = 100_000;

/** Measures the gap of a client swap and the pause of a cutover, in both directions. Needs root. */
export async function benchCutover({ figures, manyKeys, rounds }: BenchContext): Promise<void> {
  const script = fileURLToPath(new URL("cutover-main.ts", import.meta.url));
  const isolate = ["--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];
  const counts = [Math.min(CUTOVER_KEYS, manyKeys), rounds].map(String);
  const args = [...isolate, process.execPath, "--import", "tsx", script, ...counts];
  for (const line of execFileSync("unshare", args, { encoding: "utf8" }).trim().split("\n")) {
    const { name, seconds } = JSON.parse(line);
    figures.add(0, name, "s", "less", seconds);
  }
}
