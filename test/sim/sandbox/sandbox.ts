import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { compileFunction } from "node:vm";
import { SimRandom } from "../engine/random.ts";
import { Scheduler } from "../engine/scheduler.ts";
import type * as WorldModule from "../world/index.ts";
import type { Sandbox } from "../world/world.ts";
import { createBuiltins } from "./builtins.ts";
import { bundleWorld, listSections, ROOT } from "./bundle.ts";
import { createCrypto } from "./crypto.ts";
import { SocketNetwork } from "./socket-network.ts";
import { createTimeGlobals } from "./time.ts";

export const BUNDLE_NAME = "/world-bundle.js";

const requirePackage = createRequire(import.meta.url);
let bundling: Promise<string> | undefined;
let evaluate: ReturnType<typeof compileFunction> | undefined;

/** Returns the bundle's code, which is built once per process. */
export function getBundle(): Promise<string> {
  bundling ??= bundleWorld();
  return bundling;
}

/**
 * Runs `use` with a fresh copy of all modules, so that no state carries over from an earlier seed.
 * Node's timers, sockets, threads and random numbers are simulated for that copy only.
 */
export async function runInSandbox<T>(
  { seed, onLine }: { seed: number; onLine?: ((line: string) => void) | undefined },
  use: (modules: typeof WorldModule, sandbox: Sandbox) => Promise<T>,
): Promise<T> {
  const code = await getBundle();
  const scheduler = new Scheduler(onLine);
  using sockets = new SocketNetwork(scheduler);
  const time = createTimeGlobals(scheduler);
  const crypto = createCrypto(new SimRandom(seed, "crypto"));
  const builtins = createBuiltins({ sockets, time, crypto });
  const module = { exports: {} };
  const require = (name: string): unknown => {
    if (name === "koffi") throw new Error("The simulation makes no system calls");
    return builtins[name.replace(/^node:/, "")] ?? requirePackage(name);
  };
  const webGlobals = { crypto: crypto.webcrypto };
  const globals = { ...time, ...webGlobals, self: webGlobals, module, require };
  evaluate ??= compileFunction(code, Object.keys(globals), { filename: BUNDLE_NAME });
  const onUncaught = (error: unknown): void => scheduler.failWith("uncaught error", error);
  process.on("uncaughtException", onUncaught);
  try {
    evaluate(...Object.values(globals));
    return await use(module.exports as typeof WorldModule, { scheduler, sockets, readFixture });
  } catch (error) {
    if (error instanceof Error) error.message = nameSourceFiles(error.message, code);
    throw error;
  } finally {
    process.off("uncaughtException", onUncaught);
  }
}

function readFixture(path: string): Buffer {
  return readFileSync(join(ROOT, "test/fixtures", path));
}

/** Replaces the bundle's positions in a stack trace with the source file and the line of code. */
function nameSourceFiles(text: string, code: string): string {
  if (!text.includes(BUNDLE_NAME)) return text;
  const sections = listSections(code);
  const lineStarts = Array.from(code.matchAll(/^/gm), ({ index }) => index);
  return text.replaceAll(new RegExp(`${BUNDLE_NAME}:(\\d+):\\d+`, "g"), (_, line: string) => {
    const start = lineStarts[Number(line) - 1] ?? 0;
    const path = sections.findLast(({ offset }) => offset <= start)?.path ?? BUNDLE_NAME;
    return `${path}: ${code.slice(start, lineStarts[Number(line)]).trim().slice(0, 70)}`;
  });
}
