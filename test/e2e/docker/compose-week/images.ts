// Builds images of the real nginx, Redis and Node from the programs on this machine.
import { execFileSync } from "node:child_process";
import { copyFileSync, realpathSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { findCurrentProgram } from "../../../support/programs.ts";
import { buildBusyboxArchive } from "../daemon.ts";
import type { Host } from "../host.ts";

const NGINX = findCurrentProgram("nginx");
const REDIS = findCurrentProgram("redis", "redis-server");

/** The program that the images need and this machine lacks, if any. */
export const missingForImages: string | undefined =
  NGINX === undefined ? "nginx" : REDIS === undefined ? "Redis" : undefined;

/** Loads `nginx:test`, `redis:test` and `node:test` into the engines of the hosts. */
export async function loadImages(
  directory: string,
  hosts: readonly Host[],
  names: readonly string[] = ["nginx", "redis", "node"],
): Promise<void> {
  // The nginx in the package's bin directory is a script that starts this one.
  const nginx = normalize(join(NGINX ?? "", "../../sbin/nginx"));
  const images = [
    ["nginx", nginx, ["nginx", "-e", "stderr", "-c", "/nginx.conf"]],
    ["redis", REDIS ?? "", ["redis-server", "--protected-mode", "no", "--dir", "/data"]],
    ["node", realpathSync(process.execPath), ["node"]],
  ] as const;
  const base = join(directory, "busybox.tar");
  await buildBusyboxArchive(base);
  for (const [name, program, command] of images.filter(([one]) => names.includes(one))) {
    const archive = join(directory, `${name}.tar`);
    copyFileSync(base, archive);
    const libraries = execFileSync("ldd", [program], { encoding: "utf8" }).match(/\/\S+(?= \()/g);
    const paths = [program, "/etc/passwd", "/etc/group", ...(libraries ?? [])];
    const relative = paths.map((path) => normalize(path).slice(1));
    execFileSync("tar", ["-C", "/", "--dereference", "-rf", archive, ...relative]);
    const changes = [`CMD ${JSON.stringify(command)}`, `ENV PATH=${dirname(program)}:/bin`];
    const flags = changes.flatMap((change) => ["--change", change]);
    await Promise.all(
      hosts.map((host) => host.engine("import", ...flags, archive, `${name}:test`)),
    );
  }
}
