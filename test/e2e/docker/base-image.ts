import { execFileSync, spawnSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { copyNode } from "../../support/node-runtime.ts";

/** Packages that the Dockerfile installs, plus the packages that its commands and Node need. */
const PACKAGES = [
  "apt",
  "mawk",
  "passwd",
  "busybox-static",
  "ca-certificates",
  "curl",
  "jq",
  "tini",
  "libstdc++6",
];
/** Paths that the tests do not need. */
const EXCLUDED_PATHS = /^\/usr\/share\/(doc|man|info|locale|lintian|bash-completion)\//;

/** Returns the missing prerequisite for building the base image, or `undefined`. */
export function missingForBaseImage(): string | undefined {
  if (!existsSync("/usr/bin/dpkg-query")) return "Debian, for a base image";
  const absent = PACKAGES.find((name) => spawnSync("dpkg-query", ["-W", name]).status !== 0);
  return absent === undefined ? undefined : `${absent}, for a base image`;
}

/**
 * Builds a `docker import` archive that substitutes for the real base image. It contains Node and a
 * minimal Debian made from locally installed packages. In the image, apt knows these packages but
 * has no sources.
 */
export function buildBaseImageArchive(directory: string): string {
  const root = join(directory, "root");
  installDebianRoot(root, PACKAGES);
  copyNode(join(root, "usr/local/bin"));
  const archive = join(directory, "base.tar");
  execFileSync("tar", ["-C", root, "-cf", archive, "."]);
  return archive;
}

/**
 * Copies a minimal Debian into `root` from locally installed packages: the essential ones,
 * `packages` and their dependencies.
 */
export function installDebianRoot(root: string, packages: readonly string[]): void {
  mkdirSync(root, { recursive: true });
  const names = resolveDependencies(packages);
  const files = execFileSync("dpkg-query", ["-L", ...names], {
    encoding: "utf8",
    maxBuffer: 1 << 26,
  })
    .split("\n")
    .filter(
      (path) =>
        path.startsWith("/") && path !== "/." && !EXCLUDED_PATHS.test(path) && existsSync(path),
    )
    .map((path) => join(realpathSync(dirname(path)), path.slice(dirname(path).length)));
  // These symlinks point into /usr. They must be archived before the files under them.
  const links = ["/bin", "/sbin", "/lib", "/lib64"];
  const list = [
    ...new Set([...links, ...files, "/etc/ssl/certs/ca-certificates.crt", "/etc/ld.so.cache"]),
  ].join("\n");
  execFileSync(
    "sh",
    ["-c", 'tar -C / --no-recursion -cf - -T - 2>/dev/null | tar -C "$0" -xf -', root],
    { input: list },
  );

  for (const name of ["passwd", "group"])
    copyFileSync(`/usr/share/base-passwd/${name}.master`, join(root, "etc", name));
  writeFileSync(
    join(root, "var/lib/dpkg/status"),
    execFileSync("dpkg-query", ["-s", ...names], { maxBuffer: 1 << 26 }),
  );
}

/** Returns the given and the essential packages with their installed transitive dependencies. */
function resolveDependencies(names: readonly string[]): readonly string[] {
  const format = ["db:Status-Abbrev", "Essential", "Package"]
    .map((field) => `$\{${field}}`)
    .join(" ");
  const known = execFileSync("dpkg-query", ["-W", "-f", `${format}\n`], {
    encoding: "utf8",
    maxBuffer: 1 << 26,
  });
  const installed = new Map(
    [...known.matchAll(/^ii +(yes|no) (\S+)$/gm)].map(([, essential, name = ""]) => [
      name,
      essential === "yes",
    ]),
  );
  // List perl explicitly, because apt-cache does not follow dependencies on `perl:any`.
  const roots = [
    "perl",
    ...names,
    ...[...installed].flatMap(([name, essential]) => (essential ? [name] : [])),
  ];
  const options = ["recommends", "suggests", "conflicts", "breaks", "replaces", "enhances"].map(
    (kind) => `--no-${kind}`,
  );
  const tree = execFileSync(
    "apt-cache",
    ["depends", "--recurse", "--installed", ...options, ...roots],
    { encoding: "utf8", maxBuffer: 1 << 26 },
  );
  return [...new Set([...tree.matchAll(/^([a-z0-9]\S*)$/gm)].map(([, name = ""]) => name))].filter(
    (name) => installed.has(name),
  );
}
