import { isVerified, type VerificationReport } from "../../model/index.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { printResult, runWithClient } from "../command-helpers.ts";
import { escapeControlCharacters } from "../escape.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";
import { formatColumns } from "../table.ts";

export const operatorVerifyCommand: Command = {
  usage: "operator verify [options]",
  writes: true,
  help: "Compares the servers' data at one index, and has each server reread and repair its files.\nExits with 2 if a server differs, stays damaged or does not answer.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [JSON_FORMAT_FLAG],
  run: runWithClient("Error verifying", async (client, flags, terminal) => {
    const json = await client.json("PUT", "/v1/operator/kvorum/verify");
    const report = json as unknown as VerificationReport;
    const rows = report.Servers.map(({ Name, Result, Hash, Tables, Details }) =>
      [Name, Result, Hash, [...Tables, ...Details].join(", ")].map((cell) =>
        escapeControlCharacters(cell),
      ),
    );
    const table = formatColumns([["Server", "Result", "Hash", "Details"], ...rows.sort()]);
    printResult({ flags, terminal }, json, [table, summarize(report)]);
    return isVerified(report) ? 0 : 2;
  }),
};

function summarize(report: VerificationReport): string {
  const { Index, Epoch, Servers, HasMajority } = report;
  const point = `at index ${Index} of epoch ${Epoch}`;
  if (isVerified(report)) return `All servers agree ${point}`;
  if (Servers.every(({ Result }) => Result !== "mismatch"))
    return `Not every server could be verified ${point}`;
  return HasMajority
    ? `The servers differ ${point}. Those in the minority now replace their data`
    : `The servers differ ${point}. No majority agrees, so nothing is replaced`;
}
