// A node:test reporter that writes one JSON line per test, for run-job.ts to read. It is plain
// JavaScript because Node loads reporters before it loads tsx.
import { inspect } from "node:util";

export default async function* report(events) {
  for await (const { type, data } of events) {
    if (type !== "test:pass" && type !== "test:fail") continue;
    const { name, details, skip } = data;
    if (type === "test:fail") {
      // The failed subtest has been reported already.
      if (details.error?.failureType === "subtestsFailed") continue;
      const error = details.error?.cause ?? details.error;
      const detail = typeof error === "string" ? error : inspect(error, { depth: 4 });
      yield `${JSON.stringify({ name, status: "failed", detail })}\n`;
    } else if (skip !== undefined) {
      if (String(skip).includes("does not match pattern")) continue;
      yield `${JSON.stringify({ name, status: "skipped", detail: String(skip) })}\n`;
    } else if (details.type !== "suite") {
      yield `${JSON.stringify({ name, status: "passed", detail: "" })}\n`;
    }
  }
}
