// Finds the Node that a release contains: an official build, or conda-forge's with its libraries.
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

/** The major version on which CI and the benchmarks run. */
const REFERENCE_NODE = 24;
const ADVICE = `Use an official build of Node ${REFERENCE_NODE}, or see CONTRIBUTING.md#packages`;
const LICENSE_PATHS = [
  "LICENSE",
  "share/doc/node/LICENSE",
  "share/doc/nodejs/LICENSE",
  "share/doc/nodejs/copyright",
];
const INSPECT = `JSON.stringify({
  executable: process.execPath,
  version: process.versions.node,
  isShared: String(process.config.variables.node_shared) === "true",
  sharedObjects: process.report.getReport().sharedObjects,
})`;

export interface Runtime {
  readonly executable: string;
  /** The shared libraries that the executable loads from `../lib`. */
  readonly libraries: readonly string[];
  readonly licenseText: string;
  /** The entries for the SBOM. */
  readonly packages: readonly Record<"purlType" | "name" | "version" | "license", string>[];
}

interface NodeBuild {
  readonly executable: string;
  readonly version: string;
  readonly isShared: boolean;
  readonly sharedObjects: readonly string[];
}

interface CondaPackage {
  readonly name: string;
  readonly version: string;
  readonly license: string;
  readonly files: readonly string[];
  readonly link: { readonly source: string };
}

/** Inspects a Node executable. Throws unless it has the reference version and can be relocated. */
export function inspectRuntime(node: string): Runtime {
  const build: NodeBuild = JSON.parse(execFileSync(node, ["-p", INSPECT], { encoding: "utf8" }));
  const { executable, version } = build;
  if (!version.startsWith(`${REFERENCE_NODE}.`))
    throw new Error(`Cannot pack ${node}, because it is Node ${version}. ${ADVICE}`);
  const prefix = dirname(dirname(executable));
  if (process.platform === "linux" && existsSync(join(prefix, "conda-meta")))
    return inspectCondaBuild(build, prefix);
  if (build.isShared)
    throw new Error(`Cannot pack ${node}, because it needs the system's libnode. ${ADVICE}`);
  const license = LICENSE_PATHS.map((path) => join(prefix, path)).find(existsSync);
  if (license === undefined)
    throw new Error(`Cannot pack ${node}, because its license is not in ${prefix}. ${ADVICE}`);
  return {
    executable,
    libraries: [],
    licenseText: readFileSync(license, "utf8"),
    packages: [{ purlType: "generic", name: "nodejs", version, license: "MIT" }],
  };
}

function inspectCondaBuild({ executable, sharedObjects }: NodeBuild, prefix: string): Runtime {
  const libraries = sharedObjects.filter((path) => path.startsWith(`${prefix}/`));
  // On a user's machine, OpenSSL would load its configuration from the builder's directory.
  if (libraries.some((path) => readFileSync(path).includes(prefix)))
    throw new Error(`Cannot pack ${executable}, because its libraries use ${prefix}. ${ADVICE}`);
  const used = new Set([executable, ...libraries].map((path) => relative(prefix, path)));
  const records = join(prefix, "conda-meta");
  const packages = readdirSync(records)
    .filter((name) => name.endsWith(".json"))
    .map((name): CondaPackage => JSON.parse(readFileSync(join(records, name), "utf8")))
    .filter(({ files }) => files.some((file) => used.has(file)));
  return {
    executable,
    libraries,
    licenseText: packages.map(readNotice).join(`\n${"-".repeat(80)}\n\n`),
    packages: packages.map(({ name, version, license }) => ({
      purlType: "conda",
      name,
      version,
      license,
    })),
  };
}

/** Reads a package's licenses from the package cache. Throws if the cache has been cleaned. */
function readNotice({ name, version, license, link }: CondaPackage): string {
  const texts = readdirSync(link.source, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /\/(info|share)\/licenses\b/.test(entry.parentPath))
    .map((entry) => readFileSync(join(entry.parentPath, entry.name), "utf8"));
  return [`${name} ${version} (${license})\n`, ...texts].join("\n");
}
