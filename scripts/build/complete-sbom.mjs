// Adds the unbundled packages of an installed program to the SBOM of its build.
// Usage: complete-sbom.mjs FOLDER PACKAGES, where PACKAGES is a JSON list of Node's own packages.
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describeComponent, describePackages, formatSbom, SBOM } from "./sbom.mjs";

const [directory, packages] = process.argv.slice(2);
const file = join(directory, "dist", SBOM);
const { metadata, components: bundled } = JSON.parse(readFileSync(file, "utf8"));
const paths = readdirSync(directory, { recursive: true });
const files = paths.filter((path) => statSync(join(directory, path)).isFile());
const unbundled = describePackages(directory, files);
const runtime = JSON.parse(packages).map((each) => describeComponent(each.purlType, each));
writeFileSync(file, formatSbom(metadata.component, [...bundled, ...unbundled, ...runtime]));
