import { execFileSync, spawnSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** What the Dockerfile installs, and what its commands and Node need. */
const PACKAGES = ["apt", "mawk", "passwd", "ca-certificates", "curl", "jq", "tini", "libstdc++6"];
/** Nobody in the tests reads these. */
const LEFT_OUT = /^\/usr\/share\/(doc|man|info|locale|lintian|bash-completion)\//;

/** What this machine lacks to make the base image; `undefined` when nothing. */
export function missingForBaseImage(): string | undefined {
  if (!existsSync("/usr/bin/dpkg-query")) return "Debian, for a base image";
  const absent = PACKAGES.find((name) => spawnSync("dpkg-query", ["-W", name]).status !== 0);
  return absent === undefined ? undefined : `${absent}, for a base image`;
}

/**
 * Makes an archive for `docker import` of a small Debian with Node, as the image's base is, out of what this machine has installed. Its apt knows the packages,
 * and no archive to get others from.
 */
export function baseImageArchive(folder: string): string {
  const root = join(folder, "root");
  putDebian(root, PACKAGES);
  mkdirSync(join(root, "usr/local/bin"), { recursive: true });
  copyFileSync(process.execPath, join(root, "usr/local/bin/node"));
  const archive = join(folder, "base.tar");
  execFileSync("tar", ["-C", root, "-cf", archive, "."]);
  return archive;
}

/** Puts a small Debian into the folder `root`, out of what this machine has installed: the essential packages and `packages` with all they depend on. */
export function putDebian(root: string, packages: readonly string[]): void {
  mkdirSync(root, { recursive: true });
  const names = closureOf(packages);
  const files = execFileSync("dpkg-query", ["-L", ...names], { encoding: "utf8", maxBuffer: 1 << 26 })
    .split("\n")
    .filter((path) => path.startsWith("/") && path !== "/." && !LEFT_OUT.test(path) && existsSync(path))
    .map((path) => join(realpathSync(dirname(path)), path.slice(dirname(path).length)));
  const links = ["/bin", "/sbin", "/lib", "/lib64"]; // to folders below /usr, before what is in them
  const list = [...new Set([...links, ...files, "/etc/ssl/certs/ca-certificates.crt", "/etc/ld.so.cache"])].join("\n");
  execFileSync("sh", ["-c", 'tar -C / --no-recursion -cf - -T - 2>/dev/null | tar -C "$0" -xf -', root], { input: list });

  for (const name of ["passwd", "group"]) copyFileSync(`/usr/share/base-passwd/${name}.master`, join(root, "etc", name));
  writeFileSync(join(root, "var/lib/dpkg/status"), execFileSync("dpkg-query", ["-s", ...names], { maxBuffer: 1 << 26 }));
}

/** Installed packages that these and the essential ones need, and they themselves. */
function closureOf(names: readonly string[]): readonly string[] {
  const format = ["db:Status-Abbrev", "Essential", "Package"].map((field) => `$\{${field}}`).join(" ");
  const known = execFileSync("dpkg-query", ["-W", "-f", `${format}\n`], { encoding: "utf8", maxBuffer: 1 << 26 });
  const installed = new Map([...known.matchAll(/^ii +(yes|no) (\S+)$/gm)].map(([, essential, name = ""]) => [name, essential === "yes"]));
  const roots = [...names, ...[...installed].flatMap(([name, essential]) => (essential ? [name] : []))];
  const options = ["recommends", "suggests", "conflicts", "breaks", "replaces", "enhances"].map((kind) => `--no-${kind}`);
  const tree = execFileSync("apt-cache", ["depends", "--recurse", "--installed", ...options, ...roots], { encoding: "utf8", maxBuffer: 1 << 26 });
  return [...new Set([...tree.matchAll(/^([a-z0-9]\S*)$/gm)].map(([, name = ""]) => name))].filter((name) => installed.has(name));
}
