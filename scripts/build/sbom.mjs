// Lists the contents of a package as a CycloneDX software bill of materials (SBOM).
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

export const SBOM = "sbom.cdx.json";
const MANIFEST = "package.json";

/** Returns the sorted directories of the npm packages that contain these files. */
export function listPackageDirectories(paths) {
  // A path with a colon is a virtual module of an esbuild plugin.
  const pattern = /^(?:[^:]*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/;
  return [...new Set(paths.flatMap((path) => pattern.exec(path)?.[0] ?? []))].sort();
}

/**
 * Returns a component for each npm package that contains one of the files below `root`, and for its
 * dependencies. A package such as tldts inlines those, so the bundler does not see them.
 */
export function describePackages(root, paths) {
  const files = new Set(listPackageDirectories(paths).map((path) => join(root, path, MANIFEST)));
  const components = [];
  for (const file of files) {
    const manifest = JSON.parse(readFileSync(file, "utf8"));
    components.push(describeComponent("npm", manifest));
    // A name such as `buffer` would be taken for Node's own module, which has no search path.
    const searched = createRequire(file).resolve.paths("any-package");
    for (const name of Object.keys(manifest.dependencies ?? {})) {
      const found = searched.map((path) => join(path, name, MANIFEST)).find(existsSync);
      if (found !== undefined) files.add(found);
    }
  }
  return components;
}

/**
 * Returns a component. Scanners look up advisories by its package URL, of the type `purlType`. They
 * know those of the Node runtime only by its CPE name.
 */
export function describeComponent(purlType, { name, version, license }) {
  return {
    type: "library",
    name,
    version,
    purl: `pkg:${purlType}/${name.replace("@", "%40")}@${version}`,
    ...(name === "nodejs" &&
      purlType !== "npm" && { cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*` }),
    licenses: typeof license === "string" ? [{ expression: license }] : [],
  };
}

/** Returns the text of an SBOM. It has no timestamp, so that builds are reproducible. */
export function formatSbom({ name, version }, components) {
  const byPurl = new Map(components.map((component) => [component.purl, component]));
  const document = {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: { component: { type: "application", name, version } },
    components: [...byPurl.keys()].sort().map((purl) => byPurl.get(purl)),
  };
  return `${JSON.stringify(document, undefined, 2)}\n`;
}
