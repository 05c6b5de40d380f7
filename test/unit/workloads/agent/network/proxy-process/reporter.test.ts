import assert from "node:assert/strict";
import { it } from "node:test";
import { realClock } from "../../../../../../src/lib/platform/index.ts";
import type { ProcessLink } from "../../../../../../src/workloads/agent/network/proxy-process/link.ts";
import type { ProxyReport } from "../../../../../../src/workloads/agent/network/proxy-process/protocol.ts";
import { Reporter } from "../../../../../../src/workloads/agent/network/proxy-process/reporter.ts";
import { until } from "../../../../../support/until.ts";

it("holds 1,000 log lines without an agent, and then reports how many it dropped", async () => {
  const reporter = new Reporter(realClock);
  const logger = reporter.createLogger(["info"]);
  for (let line = 0; line < 1_005; line++) logger.info("Route request");
  const reports: ProxyReport[] = [];
  const call = async (_method: string, report: ProxyReport) => reports.push(report);
  reporter.setRecipient({ isOpen: true, call } as unknown as ProcessLink);
  const { logs } = await until("a report", () => reports[0]);
  assert.deepEqual(logs.slice(1_000), [["warn", "The proxy dropped log lines", { lines: 5 }]]);
});
