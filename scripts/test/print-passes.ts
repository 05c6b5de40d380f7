// Prints the passes that the arguments of .ci/run select or, with --omitted, what they leave out.
import { join } from "node:path";
import { parseArgs } from "node:util";
import { getErrorMessage } from "../../src/lib/util/errors.ts";
import { findTestFiles, planPass } from "./jobs.ts";
import { PASSES, type Pass, resolvePasses } from "./passes.ts";

/** The contents of the passes that run no test file of this checkout. */
const DESCRIPTIONS: Partial<Record<Pass, string>> = {
  lint: "Biome, knip, tsc",
};

try {
  const { values, positionals } = parseArgs({
    options: { omitted: { type: "boolean" } },
    allowPositionals: true,
  });
  const selected = resolvePasses(positionals);
  if (values.omitted) printOmitted(PASSES.filter((pass) => !selected.includes(pass)));
  else console.log(selected.join(" "));
} catch (error) {
  console.error(getErrorMessage(error));
  process.exitCode = 2;
}

function printOmitted(passes: readonly Pass[]): void {
  const files = findTestFiles(join(import.meta.dirname, "../.."));
  for (const pass of passes) {
    const names = planPass(files, pass).map(({ name, nodeVersion }) =>
      nodeVersion === undefined
        ? name.replace(/^test\/(e2e\/)?|\.test\.ts$/g, "")
        : `Node ${nodeVersion}`,
    );
    const contents = DESCRIPTIONS[pass] ?? [...new Set(names)].join(", ");
    console.log(`Only \`.ci/run ${pass}\` runs: ${contents}\n`);
  }
}
