// Runs a section in its own network namespace, where the programs have loopback and no route out.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import type { BenchResults } from "./results.ts";

type Figure = Parameters<BenchResults["add"]>;

/** The empty /run hides the machine's sockets, such as that of Docker Engine. */
const PREPARE = 'mount -t tmpfs tmpfs /run && ip link set lo up && exec "$@"';

/**
 * Returns the arguments for `unshare` that run a TypeScript file in new namespaces, until its
 * parent exits. Without root, the kernel must allow user namespaces.
 */
export function buildUnshareArgs(script: URL, args: readonly string[]): readonly string[] {
  const namespaces = ["--net", "--mount", ...(process.getuid?.() === 0 ? [] : ["--map-root-user"])];
  const node = [process.execPath, "--import", "tsx", fileURLToPath(script), ...args];
  return [...namespaces, "sh", "-c", PREPARE, "sh", "setpriv", "--pdeathsig", "TERM", ...node];
}

/**
 * Runs a script, and records the figures that it reports. The script receives `input` as JSON in
 * its first argument. Rejects if it fails.
 */
export async function runIsolated(
  figures: BenchResults,
  script: URL,
  input: unknown,
): Promise<void> {
  const child = spawn("unshare", buildUnshareArgs(script, [JSON.stringify(input)]), {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [output, [code, signal]] = await Promise.all([text(child.stdout), once(child, "exit")]);
  if (code !== 0) throw new Error(`${script} failed with ${signal ?? `exit code ${code}`}`);
  for (const line of output.trim().split("\n")) figures.add(...(JSON.parse(line) as Figure));
}

/** Passes a measured value from the script to `runIsolated`. */
export function reportFigure(...figure: Figure): void {
  console.log(JSON.stringify(figure));
}
