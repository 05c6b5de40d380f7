import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { listPackageDirectories } from "./sbom.mjs";

export const KUBERNETES_NOTICE = `Kubernetes API schemas 1.34.3 (Apache-2.0)

The schemas of the Kubernetes API are derived from Kubernetes, copyright The Kubernetes Authors,
under the Apache License 2.0: https://www.apache.org/licenses/LICENSE-2.0
`;

/**
 * Returns the license notices of the bundled packages. `inputs` are esbuild's input paths, relative
 * to `root`. `others` are further notices. Packages with the same text share one copy of it.
 */
export function noticesOf(root, inputs, others) {
  const headingsByText = new Map();
  for (const directory of listPackageDirectories(inputs)) {
    const { name, version, license } = JSON.parse(
      readFileSync(join(root, directory, "package.json"), "utf8"),
    );
    const text = licenceIn(join(root, directory)) ?? "Its package holds no text of the licence.";
    headingsByText.set(text, `${headingsByText.get(text) ?? ""}${name} ${version} (${license})\n`);
  }
  return [...headingsByText]
    .map(([text, headings]) => `${headings}\n${text}\n`)
    .concat(others)
    .join(`\n${"-".repeat(80)}\n\n`);
}

function licenceIn(directory) {
  const name = existsSync(directory)
    ? readdirSync(directory).find((file) => /^(licen[cs]e|copying)/i.test(file))
    : undefined;
  return name === undefined ? undefined : readFileSync(join(directory, name), "utf8").trim();
}
