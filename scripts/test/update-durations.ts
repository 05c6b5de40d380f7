// Updates the record of job durations from the output of test runs, and prints each pass's totals.
//
//   npm run test:durations [-- LOG …]
import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  formatDuration,
  parseLoggedDurations,
  readDurations,
  writeDurations,
} from "./durations.ts";
import { findTestFiles, planPass } from "./jobs.ts";
import { PASSES } from "./passes.ts";

const files = findTestFiles(join(import.meta.dirname, "../.."));
const durations = new Map(readDurations());
for (const log of process.argv.slice(2)) {
  const logged = parseLoggedDurations(readFileSync(log, "utf8"));
  console.log(`${log} has the durations of ${logged.size} jobs`);
  for (const [name, duration] of logged) durations.set(name, duration);
}

const jobNames = new Set(PASSES.flatMap((pass) => planPass(files, pass)).map(({ name }) => name));
writeDurations(new Map([...durations].filter(([name]) => jobNames.has(name))));

for (const pass of PASSES.filter((each) => each !== "lint")) {
  const jobs = planPass(files, pass);
  const recorded = jobs.flatMap(({ name }) => durations.get(name) ?? []);
  const total = formatDuration({
    wallSeconds: recorded.reduce((sum, { wallSeconds }) => sum + wallSeconds, 0),
    cpuSeconds: recorded.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0),
  });
  console.log(`${pass}: ${recorded.length} of ${jobs.length} jobs are recorded, with ${total}`);
}
