import { indentJson, writeJson } from "../../lib/util/json.ts";
import { SNAPSHOT_HEADER_RECORD_TYPE } from "../../server/consul-snapshot/index.ts";
import { getStoreRequirements } from "../../server/index.ts";
import type { ArchiveHeader } from "../../server/snapshot-archive/index.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand } from "../command-helpers.ts";
import { escapeControlCharacters } from "../escape.ts";
import type { FlagSet } from "../flags.ts";
import { formatColumns } from "../table.ts";
import { KEY_FILE_FLAG, withSnapshotFile } from "./snapshot-file.ts";
import {
  describeRequirements,
  type SnapshotScanResult,
  visitSnapshotRecords,
} from "./snapshot-records.ts";

const DEFAULT_KEY_DEPTH = 2;

export const snapshotInspectCommand: Command = {
  usage: "snapshot inspect [options] FILE",
  writes: false,
  help: "Verifies a snapshot of Kvorum or Consul and prints its metadata. For a Consul snapshot, it also counts the records, lists those that a restore would skip, and prints the quota and memory that servers need.",
  flags: [
    { name: "format", kind: "string", help: "Output format: pretty (the default) or json." },
    { name: "kvdetails", kind: "bool", help: "Also prints the number and size of keys by prefix." },
    {
      name: "kvdepth",
      kind: "int",
      help: "Path segments in a prefix of -kvdetails. Defaults to 2.",
    },
    { name: "kvfilter", kind: "string", help: "Limits -kvdetails to keys with this prefix." },
    KEY_FILE_FLAG,
  ],
  async run(flags, terminal) {
    const format = flags.string("format", "pretty");
    if (format !== "pretty" && format !== "json")
      return failCommand(terminal, `Unknown format: ${format}`);
    if (flags.int("kvdepth", DEFAULT_KEY_DEPTH) < 1)
      return failCommand(terminal, "-kvdepth must be at least 1");
    return withSnapshotFile(flags, terminal, async (openArchive) => {
      const summary = await summarize(openArchive(), flags);
      if (format === "json") printJson(summary, terminal);
      else printTables(summary, terminal);
      return 0;
    });
  },
};

export const snapshotDecodeCommand: Command = {
  usage: "snapshot decode [options] FILE",
  writes: false,
  help: "Prints each record of a snapshot as one line of JSON. The output includes ACL tokens and other secrets.",
  flags: [KEY_FILE_FLAG],
  run: (flags, terminal) =>
    withSnapshotFile(flags, terminal, async (openArchive) => {
      await visitSnapshotRecords(openArchive(), (record) =>
        terminal.print(writeJson({ Type: record.type, Data: record.toJson() })),
      );
      return 0;
    }),
};

/** Counts records and their sizes by name. */
class Tally {
  readonly #sums = new Map<string, { Name: string; Sum: number; Count: number }>();
  totalBytes = 0;

  add(name: string, sizeBytes: number): void {
    const sum = this.#sums.get(name) ?? { Name: name, Sum: 0, Count: 0 };
    this.#sums.set(name, sum);
    sum.Sum += sizeBytes;
    sum.Count++;
    this.totalBytes += sizeBytes;
  }

  /** Returns the total size and record count for each name, largest size first. */
  list(): readonly { readonly Name: string; readonly Sum: number; readonly Count: number }[] {
    return [...this.#sums.values()].sort((a, b) => b.Sum - a.Sum || (a.Name < b.Name ? -1 : 1));
  }
}

interface Summary extends SnapshotScanResult {
  readonly types: Tally;
  /** Totals by key prefix, or `undefined` unless `-kvdetails`, `-kvdepth` or `-kvfilter` is set. */
  readonly prefixes: Tally | undefined;
}

async function summarize(archive: AsyncIterable<Uint8Array>, flags: FlagSet): Promise<Summary> {
  const types = new Tally();
  const wantsKeys = flags.bool("kvdetails") || flags.has("kvdepth") || flags.has("kvfilter");
  const prefixes = wantsKeys ? new Tally() : undefined;
  const [depth, filter] = [flags.int("kvdepth", DEFAULT_KEY_DEPTH), flags.string("kvfilter")];
  const visited = await visitSnapshotRecords(archive, (record) => {
    if (record.type !== SNAPSHOT_HEADER_RECORD_TYPE) types.add(record.type, record.sizeBytes);
    const key = wantsKeys ? record.getKey() : undefined;
    if (key?.startsWith(filter))
      prefixes?.add(key.split("/").slice(0, depth).join("/"), record.sizeBytes);
  });
  return { ...visited, types, prefixes };
}

function getMeta({
  id,
  sizeBytes,
  index,
  term,
  version,
}: ArchiveHeader): Record<string, string | number> {
  return { ID: id, Size: sizeBytes, Index: index, Term: term, Version: version };
}

function printJson(summary: Summary, terminal: Terminal): void {
  const { header, warnings, types, prefixes, storeBytes } = summary;
  const needed = storeBytes === undefined ? undefined : getStoreRequirements(storeBytes);
  const json = {
    Meta: getMeta(header),
    Stats: types.list(),
    StatsKV: prefixes?.list() ?? null,
    TotalSize: types.totalBytes,
    TotalSizeKV: prefixes?.totalBytes ?? 0,
    Needs: needed && { Store: storeBytes, Quota: needed.quota, Memory: needed.memory },
    Warnings: warnings,
  };
  terminal.print(indentJson(writeJson(json), "   "));
}

function printTables(summary: Summary, terminal: Terminal): void {
  const { header, warnings, types, prefixes, storeBytes } = summary;
  for (const [name, value] of Object.entries(getMeta(header)))
    terminal.print(`${name.padEnd(13)}${value}`);
  terminal.print("");
  if (header.stateFormat === undefined || prefixes !== undefined)
    terminal.print(formatTally("Type", types));
  if (prefixes !== undefined) terminal.print(formatTally("Key Name", prefixes));
  if (storeBytes !== undefined) terminal.print(describeRequirements(storeBytes));
  for (const warning of warnings) terminal.print(escapeControlCharacters(warning));
}

function formatTally(title: string, tally: Tally): string {
  const rows = tally.list().map(({ Name, Count, Sum }) => [Name, String(Count), formatSize(Sum)]);
  const total = ["Total", "", formatSize(tally.totalBytes)];
  return `${formatColumns([[title, "Count", "Size"], ...rows, total])}\n`;
}

/** Formats a size as Consul does, such as `1.5KB`. */
function formatSize(bytes: number): string {
  const units = ["B", "KB", "MB", "GB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${Number((bytes / 1024 ** power).toFixed(1))}${units[power]}`;
}
