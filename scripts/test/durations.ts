// The record of how long each job takes. It affects when a job starts, but not whether it runs.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export interface Duration {
  readonly wallSeconds: number;
  readonly cpuSeconds: number;
}
/** Durations by job name. */
export type Durations = ReadonlyMap<string, Duration>;

const RECORD_FILE = join(import.meta.dirname, "durations.tsv");
const RECORD_ROW = /^(\S+)\t([\d.]+)\t([\d.]+)$/gm;
const PASSED_JOB_LINE = /\bok +\[\d+\/\d+\] (\S+) \(\d+ tests, ([\d.]+) s, ([\d.]+) s CPU\)/g;

export function readDurations(): Durations {
  return parseRows(readFileSync(RECORD_FILE, "utf8"), RECORD_ROW);
}

export function writeDurations(durations: Durations): void {
  const rows = [...durations].map(
    ([name, { wallSeconds, cpuSeconds }]) => `${name}\t${wallSeconds}\t${cpuSeconds}\n`,
  );
  writeFileSync(RECORD_FILE, `job\twall seconds\tCPU seconds\n${rows.sort().join("")}`);
}

export function formatDuration({ wallSeconds, cpuSeconds }: Duration): string {
  return `${wallSeconds.toFixed(1)} s, ${cpuSeconds.toFixed(1)} s CPU`;
}

/** Returns the durations of the jobs that passed, from the runner's output. */
export function parseLoggedDurations(log: string): Durations {
  return parseRows(log, PASSED_JOB_LINE);
}

function parseRows(text: string, row: RegExp): Durations {
  return new Map(
    [...text.matchAll(row)].map(([, name = "", wall, cpu]) => [
      name,
      { wallSeconds: Number(wall), cpuSeconds: Number(cpu) },
    ]),
  );
}
