import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Returns the license notices of the bundled packages. `inputs` are esbuild's input paths, relative
 * to `root`.
 */
export function noticesOf(root, inputs) {
  const folders = new Set(
    inputs.flatMap((path) => /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []),
  );
  return [...folders]
    .sort()
    .map((folder) => {
      const { name, version, license } = JSON.parse(
        readFileSync(join(root, folder, "package.json"), "utf8"),
      );
      return `${name} ${version} (${license})\n\n${licenceIn(join(root, folder)) ?? `Its package holds no text of the licence.`}\n`;
    })
    .join(`\n${"-".repeat(80)}\n\n`);
}

function licenceIn(folder) {
  const name = existsSync(folder)
    ? readdirSync(folder).find((file) => /^(licen[cs]e|copying)/i.test(file))
    : undefined;
  return name === undefined ? undefined : readFileSync(join(folder, name), "utf8").trim();
}
