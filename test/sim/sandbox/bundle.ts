import { join } from "node:path";
import { build, type Plugin } from "esbuild";
import { makeLimitsVariable } from "./variable-limits.ts";

export const ROOT = join(import.meta.dirname, "../../..");

/**
 * Packages that read the time, use WebCrypto, keep a registry, or have only a default export for ES
 * modules. The others load once.
 */
const BUNDLED_PACKAGES =
  /^(@peculiar\/x509|tsyringe|jose|croner|tar-stream|p-limit|p-map|yocto-queue)$/;

const substitutions: Plugin = {
  name: "substitutions",
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/net\/tls-context\.ts$/ }, () => ({
      path: join(ROOT, "test/sim/platform/tls.ts"),
    }));
    onResolve({ filter: /\/workloads\/daemon\/orchestrator\.ts$/ }, ({ resolveDir }) =>
      resolveDir.endsWith("lifecycle")
        ? { path: join(ROOT, "test/sim/world/slow-terms.ts") }
        : undefined,
    );
    onResolve({ filter: /^\.\/(restic|link)\.ts$/ }, ({ path, resolveDir }) =>
      /agent\/(backup|archive)$/.test(resolveDir)
        ? { path: join(ROOT, "test/sim/world/backups", path) }
        : undefined,
    );
    onResolve({ filter: /^[^./]/ }, ({ path }) =>
      BUNDLED_PACKAGES.test(path) ? undefined : { path, external: true },
    );
  },
};

/**
 * Bundles the world and the product as one CommonJS module, in which a dynamic import takes no real
 * time. A comment with its path precedes the code of each source file.
 */
export async function bundleWorld(): Promise<string> {
  const { outputFiles } = await build({
    absWorkingDir: ROOT,
    entryPoints: ["./test/sim/world/index.ts"],
    bundle: true,
    write: false,
    format: "cjs",
    platform: "node",
    target: "node20",
    supported: { "dynamic-import": false },
    define: {
      "AbortSignal.timeout": "createTimeoutSignal",
      "Math.random": "drawRandomFraction",
      "process.env": "{}",
      "import.meta.url": '"file:///kvorum/agent.mjs"',
    },
    plugins: [makeLimitsVariable(ROOT), substitutions],
    logLevel: "error",
  });
  return outputFiles.map(({ text }) => text).join("");
}

/** Returns the offset at which the code of each source file begins, in ascending order. */
export function listSections(code: string): readonly { path: string; offset: number }[] {
  const comments = code.matchAll(/^\/\/ ((?:src|test|node_modules)\/\S+)$/gm);
  return Array.from(comments, ({ 1: path = "", index }) => ({ path, offset: index }));
}
