// A node:test reporter that writes one JSON line per test, for run-job.ts to read. It is plain
// JavaScript because Node loads reporters before it loads tsx.
import { inspect } from "node:util";

export default async function* report(events) {
  for await (const { type, data } of events) {
    if (type !== "test:pass" && type !== "test:fail") continue;
    const { name, details, skip } = data;
    const format = (status, detail) =>
      `${JSON.stringify({ name, status, detail, durationMs: details.duration_ms })}\n`;
    if (type === "test:fail") {
      // The failed subtest has been reported already.
      if (details.error?.failureType === "subtestsFailed") continue;
      const error = details.error?.cause ?? details.error;
      const detail = typeof error === "string" ? error : inspect(error, { depth: 4 });
      yield format("failed", detail);
    } else if (skip !== undefined) {
      if (String(skip).includes("does not match pattern")) continue;
      yield format("skipped", String(skip));
    } else if (details.type !== "suite") {
      yield format("passed", "");
    }
  }
}
