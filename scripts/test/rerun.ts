// Tells a contributor how to repeat a failed test. A job's name cannot be used as a filter,
// because a bundled job has many files.
import { posix } from "node:path";
import { quoteShellWord } from "../../src/lib/util/shell.ts";
import { isE2eFile, type Job } from "./jobs.ts";

/** Returns the command that repeats a failure. An unbundled file runs whole, in its own order. */
export function formatRerunCommand(job: Job, title: string): string {
  const [file = ""] = job.files;
  if (!job.isBundled) return `${isE2eFile(file) ? "npm run test:e2e" : "npm test"} -- ${file}`;
  let path = file;
  while (path !== "." && !job.files.every((other) => other.startsWith(path)))
    path = posix.dirname(path);
  // A crash is reported under the job's name.
  if (title === job.name) return `npm test -- ${path}`;
  const pattern = title.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
  return `npm test -- ${path} --name ${quoteShellWord(pattern)}`;
}
