import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import type { TestDnsResponse } from "../../../support/dns/client.ts";
import { type Answers, recordGroup } from "../../../support/dns/recording.ts";
import { GROUPS } from "../../../support/dns/tables.ts";
import { PROGRAM } from "../../../support/programs.ts";

const RECORDINGS = join(dirname(fileURLToPath(import.meta.url)), "recordings");
/** Queries with truncated responses, whose records are a random subset. */
const LONG = /many\.service|wide\.service/;
const SHORTENED = /^\w+ (web|q|q-ttl)\.(service|query)\.(dc1\.)?(example|alt)/i;
const ALIAS_OF_MANY = /cn2\.service\.consul/;
/** Consul fails to encode metadata longer than one TXT string and sends no response. */
const SILENT_ON_LONG_META = /longmeta/;

describe("DNS compatibility with recorded Consul 1.8.7 responses", () => {
  for (const group of GROUPS) {
    it(`matches Consul with the "${group.name}" configuration [slow]`, async () => {
      const recorded = JSON.parse(
        readFileSync(join(RECORDINGS, `${group.name}.json`), "utf8"),
      ) as Answers;
      const answers = await recordGroup(PROGRAM, group, (question) => recorded[question] === null);
      const differences: string[] = [];
      for (const [question, expected] of Object.entries(recorded)) {
        if (SILENT_ON_LONG_META.test(question)) continue;
        const answer = answers[question] ?? null;
        const [wanted, got] = [comparable(question, expected), comparable(question, answer)];
        if (wanted !== got) differences.push(`${question}\n  - ${wanted}\n  + ${got}`);
        else if (expected !== null && answer !== null && isSampled(question, expected)) {
          const difference = diffSampled(expected, answer);
          if (difference !== undefined) differences.push(`${question}\n  - ${difference}`);
        }
      }
      assert.equal(
        differences.length,
        0,
        `${differences.length} of ${Object.keys(recorded).length} answers differ:\n${differences.slice(0, 25).join("\n")}`,
      );
    });
  }
});

/**
 * Formats a response for comparison, masking the SOA serial and omitting randomly selected records.
 */
function comparable(question: string, response: TestDnsResponse | null): string {
  if (response === null) return "silence";
  const plain = (records: readonly string[]): string =>
    records.map((record) => record.replace(/(SOA \S+ \S+) \d+/, "$1 <time>")).join(" | ");
  if (isSampled(question, response))
    return `${response.head}; ${response.question}; ${response.authority.length}`;
  return `${response.head}; ${response.question}; ${plain(response.answer)}; ${plain(response.authority)}; ${plain(response.additional)}; ${response.bytes} bytes`;
}

/** Returns whether the response contains only a random subset of the records. */
function isSampled(question: string, { answer }: TestDnsResponse): boolean {
  return (
    answer.length > 0 &&
    ((LONG.test(question) && answer.length < 40) ||
      (SHORTENED.test(question) && answer.length === 2) ||
      ALIAS_OF_MANY.test(question))
  );
}

/**
 * Compares truncated responses by record format and count. Counts may differ by one because record
 * lengths vary.
 */
function diffSampled(expected: TestDnsResponse, got: TestDnsResponse): string | undefined {
  for (const section of ["answer", "additional"] as const) {
    if (Math.abs(expected[section].length - got[section].length) > 1)
      return `${expected[section].length} in ${section}, not ${got[section].length}`;
  }
  const form = (record: string | undefined): string => (record ?? "").replace(/\d+/g, "0");
  return form(expected.answer[0]) === form(got.answer[0])
    ? undefined
    : `${expected.answer[0]}, not ${got.answer[0]}`;
}
