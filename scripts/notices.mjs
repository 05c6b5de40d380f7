import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * The licences of the packages that a bundle contains, as they ask for. `inputs`: paths below
 * `root`, as esbuild lists them. Throws when a package has none.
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
