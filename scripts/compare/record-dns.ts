// Records a server's responses to the queries in test/support/dns.
//
// Usage: node --import tsx scripts/compare/record-dns.ts PATH [GROUP …]
//
// Only Consul 1.8.7 may be recorded. Unless PATH ends in `consul`, the responses are only printed.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { recordGroup } from "../../test/support/dns/recording.ts";
import { GROUPS } from "../../test/support/dns/tables.ts";

/**
 * Matches the queries that a server may ignore: truncated packets, packets with the response flag
 * set, and queries for records that Consul cannot encode.
 */
const SILENT = /^raw (00|00010100|00018100.*)$|longmeta/;
const ROOT = join(fileURLToPath(import.meta.url), "../../..");
const [program = "", ...names] = process.argv.slice(2);
for (const group of GROUPS) {
  if (names.length > 0 && !names.includes(group.name)) continue;
  const answers = await recordGroup(program, group, (question) => SILENT.test(question));
  const lines = Object.entries(answers).map(
    ([question, heard]) => `${JSON.stringify(question)}: ${JSON.stringify(heard)}`,
  );
  const text = `{\n${lines.join(",\n")}\n}\n`;
  if (program.endsWith("/consul"))
    writeFileSync(
      join(ROOT, "test", "unit", "api", "dns", "recordings", `${group.name}.json`),
      text,
    );
  else process.stdout.write(text);
}
