// Fuzzes the parsers. Usage: npm run fuzz [-- --seconds N] [--only NAME,…] [--seed N]
//
// Each parser runs for --seconds (default 60). A failure prints its seed and a minimized input;
// pass `--only` and that seed to reproduce it. The properties are defined in test/fuzz/.
import { parseArgs } from "node:util";
import { checkSamples, formatInput, fuzz } from "../test/fuzz/fuzz.ts";
import { TARGETS } from "../test/fuzz/targets.ts";

const { values: options } = parseArgs({
  options: {
    seconds: { type: "string", default: "60" },
    only: { type: "string" },
    seed: { type: "string" },
  },
});
const names = options.only?.split(",") ?? TARGETS.map(({ name }) => name);
const unknown = names.filter((name) => !TARGETS.some((target) => target.name === name));
const seconds = Number(options.seconds);
const seed = options.seed === undefined ? Date.now() % 1_000_000_000 : Number(options.seed);
if (unknown.length > 0 || !(seconds > 0) || !Number.isSafeInteger(seed)) {
  console.error(
    unknown.length > 0
      ? `No parser "${unknown[0]}"; there are ${TARGETS.map(({ name }) => name).join(", ")}`
      : "--seconds and --seed take a number",
  );
  process.exit(2);
}

let failures = 0;
for (const target of TARGETS.filter(({ name }) => names.includes(name))) {
  await checkSamples(target);
  const until = performance.now() + seconds * 1000;
  let inputs = 0;
  const found = await fuzz(target, seed, (tried) => {
    inputs = tried;
    return tried === 0 || performance.now() < until;
  });
  if (found === undefined) {
    console.log(
      `${target.name}: ${inputs.toLocaleString("en-US")} inputs from seed ${seed} on, no failure`,
    );
    continue;
  }
  failures++;
  console.log(
    `${target.name}: FAILED with --only ${target.name} --seed ${found.seed}\n  input: ${formatInput(found.input)}\n  ${found.failure.replaceAll("\n", "\n  ")}`,
  );
}
process.exit(failures === 0 ? 0 : 1);
