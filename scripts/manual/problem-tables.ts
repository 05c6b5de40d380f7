import {
  getProblemDefinition,
  PROBLEM_CODES,
  type ProblemDefinition,
} from "../../src/model/index.ts";

const HEADINGS: Readonly<Record<ProblemDefinition["area"], string>> = {
  cluster: "Servers and nodes",
  workloads: "Workloads",
  traffic: "Traffic and certificates",
};

/** Returns the tables of problem codes for docs/reference/monitoring.md. */
export function formatProblemTables(): string {
  const tables = Object.entries(HEADINGS).map(([area, heading]) => {
    const codes = PROBLEM_CODES.filter((code) => getProblemDefinition(code).area === area);
    const rows = codes.map((code) => `| \`${code}\` | ${getProblemDefinition(code).meaning} |`);
    return [`| ${heading} | Meaning |`, "| --- | --- |", ...rows].join("\n");
  });
  return tables.join("\n\n");
}
