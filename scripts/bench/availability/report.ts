// The availability comparison as the README and the benchmark page show it.
import type { BenchResult } from "../results.ts";
import { FAULT_SECONDS, FAULTS } from "./faults.ts";
import { RECOVERY_SECONDS, TUNED_SUFFIX } from "./index.ts";
import { REQUEST_INTERVAL_MS, SLOW_REQUEST_MS } from "./observe.ts";
import { REQUEST_TIMEOUT_MS } from "./systems.ts";

const COLUMNS = [
  { title: "Kvorum", field: "ours", suffix: "" },
  { title: "Consul", field: "theirs", suffix: "" },
  { title: "Consul, `raft_multiplier = 1`", field: "theirs", suffix: TUNED_SUFFIX },
] as const;

export const AVAILABILITY_SUMMARY = `One of three servers fails for ${FAULT_SECONDS} s, while three
  applications each send ${1000 / REQUEST_INTERVAL_MS} puts and as many gets a second, and never retry.
  A cell shows for how long requests failed or took over ${SLOW_REQUEST_MS / 1000} s, how many failed,
  and any lost sessions.`;

export const AVAILABILITY_METHOD = `Requests count during the fault and for ${RECOVERY_SECONDS} s
  after it, and time out after ${REQUEST_TIMEOUT_MS / 1000} s. The seconds are those of the puts or the
  gets of one application, whichever fared worst. The failed requests are the total.`;

export function renderAvailabilityTable(results: readonly BenchResult[]): string {
  const rows = Object.keys(FAULTS).map((fault) => {
    const cells = COLUMNS.map(({ field, suffix }) => {
      const [slow, failed, lost = 0] = ["slow", "failed", "lost"].map(
        (figure) => results.find(({ name }) => name === `${fault}${suffix}: ${figure}`)?.[field][0],
      );
      if (slow === undefined) return "–";
      const sessions = lost === 0 ? "" : `, ${lost} ${lost === 1 ? "session" : "sessions"} lost`;
      return `${slow.toFixed(1)} s, ${failed?.toLocaleString("en-US")} failed${sessions}`;
    });
    return [fault, ...cells];
  });
  const titles = ["Fault", ...COLUMNS.map(({ title }) => title)];
  const alignments = ["---", ...COLUMNS.map(() => "--:")];
  return [titles, alignments, ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}
