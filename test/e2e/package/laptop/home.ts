import { execFileSync } from "node:child_process";
import { chmodSync, cpSync, existsSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "../../../architecture/files.ts";
import { copyNode } from "../../../support/node-runtime.ts";

export const CHECKOUT = "Jo Doe/kvorum";

/**
 * Fills the directory that enter.sh mounts at /home. The checkout is not built, but has its
 * packages, because the laptop has no network.
 */
export function prepareHome(home: string): void {
  const run = (program: string, ...args: string[]): string =>
    execFileSync(program, args, { cwd: ROOT, encoding: "utf8" });
  const checkout = join(home, CHECKOUT);
  const files = run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard");
  for (const file of files.split("\0"))
    if (file !== "" && file !== "node_modules" && existsSync(join(ROOT, file)))
      cpSync(join(ROOT, file), join(checkout, file));
  run("git", "init", "--quiet", checkout);
  run("cp", "-aH", "node_modules", checkout);
  copyNode(join(home, "node"));
  const npm = realpathSync(run("sh", "-c", "command -v npm").trim());
  run("cp", "-a", dirname(dirname(npm)), join(home, "npm"));
  run("chown", "-R", "nobody:nogroup", home);
  chmodSync(home, 0o755);
}
