// Generates the results in docs/reference/benchmarks.md and the headline table in README.md.

import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, release, totalmem, type } from "node:os";
import { getProgramFamily } from "../../test/support/programs.ts";
import {
  AVAILABILITY_METHOD,
  AVAILABILITY_SUMMARY,
  renderAvailabilityTable,
} from "./availability/report.ts";
import type { BenchContext } from "./contestants.ts";
import { MIN_DEPLOYED_ROUND_SECONDS, MIN_DEPLOYED_ROUNDS } from "./deployed/index.ts";
import { WORKLOADS } from "./deployed/workloads.ts";
import { type BenchResult, format, median, SECTION_PEERS } from "./results.ts";

/** The sections of the main results and their headings, in the order in which they run. */
const PAGE_SECTIONS: Readonly<Record<string, string>> = {
  deployed: "Through a client agent, with TLS and ACLs",
  start: "Startup",
  keys: "Plain HTTP to the leader, three servers",
  costs: "Health queries on a follower, three servers",
  dns: "DNS over UDP, one server",
  waiting: "Blocking queries, three servers",
  streams: "Change streams, three servers",
  expiry: "Expiring keys, one server",
  ingress: "Ingress proxy, beside Traefik",
};

/** A section with its own markers in both files, so that it can be measured without the others. */
interface SeparateSection {
  readonly summary: string;
  /** Follows the table, on the benchmark page only. */
  readonly method: string;
  renderTable(rows: readonly BenchResult[]): string;
}

const SEPARATE_SECTIONS: Readonly<Record<string, SeparateSection>> = {
  mixed: {
    summary: `Gets share 16 connections with other requests. They go through a client agent, or
      by HTTPS straight to the leader.`,
    method: `Each figure is the median of at least ${MIN_DEPLOYED_ROUNDS} rounds, after one round of
      warm-up. CPU time is that of all four agents.`,
    renderTable,
  },
  availability: {
    summary: AVAILABILITY_SUMMARY,
    method: AVAILABILITY_METHOD,
    renderTable: renderAvailabilityTable,
  },
};

export const PAGE_SECTION_NAMES = Object.keys({ ...PAGE_SECTIONS, ...SEPARATE_SECTIONS });

/** Explanations that follow a section's table. */
const SECTION_NOTES: Readonly<Record<string, string>> = {
  deployed: `Three servers and a client agent use mutual TLS, gossip encryption and default-deny ACLs.
    The application has its own token, and spreads its requests over 10,000 keys, or 500 services of
    10 instances. CPU time is that of all four agents. There are at least ${MIN_DEPLOYED_ROUNDS}
    rounds of ${MIN_DEPLOYED_ROUND_SECONDS} s. A first round is a single sample, in which Node.js still
    compiles the code that earlier rows have not used. Consul's client is restarted until it uses the leader,
    which is its best case; Kvorum's finds the leader itself. etcd has no client agent: a Node.js
    program calls its leader through gRPC with TLS and authentication, and needs more CPU time
    than wrk does for the others. etcd confirms reads with a quorum, and the others with a lease.`,
  keys: `etcd is driven through its JSON gateway, which costs more than gRPC, above all for reads.
    Memory is the sum of the resident set sizes. The rounds of 64 writers are five times as long as
    the others, so that they contain enough slow writes for the 99.9th percentile.`,
  streams: `Each watcher has its own connection to the leader, and those of etcd use gRPC. Consul has
    no equivalent.`,
  waiting: `Fresh servers have just started and wake their first blocking queries with code that
    Node.js has not optimized yet. Warm servers have done so five times. The median for idle queries
    leaves out one-time work, such as a full garbage collection after the connections open.`,
};

/**
 * The results shown in the README. The list is fixed so that the selection cannot favor either
 * program. Where a measurement has a better and a worse variant, both are listed.
 */
const HEADLINES = [
  ...WORKLOADS.map(({ name }) => name),
  "Client agent's memory, after the load",
  "Client agent's memory, 30 s later",
  "Dev agent startup, to the first response",
  "Dev agent startup, to the first write",
  "Three idle servers: memory",
  "Three idle servers: CPU",
];

/** Results that differ by less than this factor count as a tie. */
const TIE_FACTOR = 1.1;
const PAGE_PATH = "docs/reference/benchmarks.md";

type PageRun = Pick<BenchContext, "contestants" | "etcd" | "figures" | "rounds" | "seconds">;

interface RecordedSection {
  /** Index of the section's first row among all results. */
  readonly firstRow: number;
  /** Index after the section's last row, or `undefined` while the section runs. */
  endRow: number | undefined;
  completed: boolean;
}

/** Tracks the sections of one run and writes their results to the documentation. */
export class ResultsPage {
  readonly #run: PageRun;
  readonly #sections = new Map<string, RecordedSection>();
  readonly #versions: string;
  readonly #date = new Date().toISOString().slice(0, 10);

  /** Throws unless the run compares Kvorum with Consul. */
  constructor(run: PageRun) {
    const [kvorum, consul] = run.contestants;
    if (
      kvorum === undefined ||
      consul === undefined ||
      getProgramFamily(consul.program) !== "consul"
    )
      throw new Error("--page needs Consul. Install it with scripts/peers, or pass --peer PATH.");
    this.#run = run;
    const versions = [readVersion(kvorum.program), readVersion(consul.program)];
    if (run.etcd !== undefined)
      versions.push(readVersion(run.etcd, "--version").replace("Version: ", "v"));
    this.#versions = new Intl.ListFormat("en-GB").format(versions);
  }

  /** Runs a section and writes the page. If the section fails, logs the error and returns false. */
  async record(name: string, measure: () => Promise<void>): Promise<boolean> {
    if (!PAGE_SECTION_NAMES.includes(name)) throw new Error(`The page has no section "${name}"`);
    const { figures } = this.#run;
    const section: RecordedSection = {
      firstRow: figures.all().length,
      endRow: undefined,
      completed: false,
    };
    this.#sections.set(name, section);
    try {
      await measure();
      section.completed = true;
    } catch (error) {
      console.error(`Section ${name} failed:`, error);
    }
    section.endRow = figures.all().length;
    this.write();
    return section.completed;
  }

  /** Writes the results so far to both files. A part without new results keeps its text. */
  write(): void {
    if (Object.keys(PAGE_SECTIONS).some((name) => this.#getRows(name).length > 0)) {
      replaceGenerated(PAGE_PATH, "bench", this.#renderResults());
      replaceGenerated("README.md", "bench", this.#renderHeadlines());
    }
    for (const [name, section] of Object.entries(SEPARATE_SECTIONS)) {
      if (this.#sections.get(name)?.completed !== true) continue;
      const table = section.renderTable(this.#getRows(name));
      const blocks = [this.#describeRun(), wrap(section.summary), table, wrap(section.method)];
      replaceGenerated(PAGE_PATH, `bench:${name}`, blocks);
      const caption = `${section.summary} Measured with ${this.#versions}.`;
      replaceGenerated("README.md", `bench:${name}`, [wrap(caption), table]);
    }
  }

  #getRows(name: string): readonly BenchResult[] {
    const section = this.#sections.get(name);
    if (section === undefined) return [];
    return this.#run.figures.all().slice(section.firstRow, section.endRow);
  }

  #describeRun(): string {
    const args = process.argv.slice(2).map((each) => each.replace(/[^=]*\/.*/, "PATH"));
    return [
      `- Programs: ${this.#versions}; Node.js ${process.versions.node}`,
      `- Machine: ${describeMachine()}; ${type()} ${release().split("-")[0]}`,
      `- Date: ${this.#date}`,
      `- Command: \`npm run bench -- ${args.join(" ")}\``,
    ].join("\n");
  }

  #renderResults(): readonly string[] {
    const { rounds, seconds } = this.#run;
    const tiePercent = Math.round((TIE_FACTOR - 1) * 100);
    const blocks = [
      this.#describeRun(),
      wrap(`All programs use their default settings, except that the limit on connections per
        client is raised and Consul's update check is off. They take turns under the same load. Each
        figure is the median of at least ${rounds} rounds, and a round of load lasts ${seconds} s.
        Fresh servers and the memory per query are measured once. KV requests have
        values of 100 bytes and the default consistency mode. CPU time
        is the sum over all servers unless a row says otherwise.`),
      wrap(`The ratio is Kvorum's figure divided by the other program's. Higher is better for rates, and lower
        is better for everything else. A ratio is bold if the other program is ahead by
        ${tiePercent}% or more.`),
    ];
    for (const [name, heading] of Object.entries(PAGE_SECTIONS)) {
      const section = this.#sections.get(name);
      const rows = this.#getRows(name);
      blocks.push(`### ${heading}`);
      if (section === undefined || (section.completed && rows.length === 0))
        blocks.push("This section did not run.");
      else if (!section.completed) blocks.push("This section did not finish; results are partial.");
      if (rows.length === 0) continue;
      blocks.push(renderTable(rows, SECTION_PEERS[name]));
      const note = SECTION_NOTES[name];
      if (note !== undefined) blocks.push(wrap(note));
    }
    return blocks;
  }

  #renderHeadlines(): readonly string[] {
    const results = this.#run.figures.all();
    // If a result is missing, keep its row in the table with empty values.
    const rows = HEADLINES.map(
      (name): BenchResult =>
        results.find((result) => result.name === name) ?? {
          name,
          unit: "",
          better: "less",
          ours: [],
          theirs: [],
          etcd: [],
        },
    );
    return [
      wrap(`${this.#versions}, in one run on one machine (${describeMachine()}).
        Requests go through a client agent to three warm servers, with TLS and ACLs; etcd's go
        straight to its leader by gRPC. A Kvorum agent uses mostly one core, so more cores would
        favor the others. A ratio is bold where Kvorum is behind.`),
      renderTable(rows),
    ];
  }
}

/** Renders a figure and a ratio for each other program that has results in these rows. */
function renderTable(rows: readonly BenchResult[], peer = "Consul"): string {
  const columns = (["theirs", "etcd"] as const).filter((column) =>
    rows.some((row) => row[column].length > 0),
  );
  const titles = columns.flatMap((column) => [column === "etcd" ? "etcd" : peer, "Ratio"]);
  const lines = [
    ["Measurement", "Kvorum", ...titles],
    ["---", "--:", ...titles.map(() => "--:")],
    ...rows.map((row) => [
      row.name,
      formatMedian(row.ours, row.unit),
      ...columns.flatMap((column) => [
        formatMedian(row[column], row.unit),
        formatRatio(row, row[column]),
      ]),
    ]),
  ];
  return lines.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

function formatMedian(values: readonly number[], unit: string): string {
  const suffix = unit === "per second" ? "/s" : unit.startsWith("%") ? unit : ` ${unit}`;
  return format(median(values)) + (values.length === 0 ? "" : suffix);
}

/** Formats Kvorum's figure divided by the other program's, in bold if that program is ahead. */
function formatRatio({ better, ours }: BenchResult, other: readonly number[]): string {
  const ratio = median(ours) / median(other);
  const disadvantage = better === "less" ? ratio : 1 / ratio;
  return disadvantage >= TIE_FACTOR ? `**${format(ratio)}**` : format(ratio);
}

function describeMachine(): string {
  const model = cpus()[0]?.model.trim() ?? "an unknown CPU";
  const memoryGiB = Math.round(totalmem() / 2 ** 30);
  return `${availableParallelism()} cores of ${model}, ${memoryGiB} GiB of memory`;
}

/** Returns the first line of the program's `version` output. */
function readVersion(program: string, argument = "version"): string {
  const output = execFileSync(program, [argument], { encoding: "utf8" });
  return output.split("\n")[0]?.trim() ?? "";
}

/** Rewraps a paragraph at 100 columns. */
function wrap(text: string): string {
  return text
    .replace(/\s+/g, " ")
    .replace(/(.{1,100})(?: |$)/g, "$1\n")
    .trimEnd();
}

/** Replaces the text between the markers of a file, whose path is relative to the repository. */
function replaceGenerated(path: string, part: string, blocks: readonly string[]): void {
  const beginMarker = `<!-- ${part}:begin -->`;
  const endMarker = `<!-- ${part}:end -->`;
  const file = new URL(`../../${path}`, import.meta.url);
  const text = readFileSync(file, "utf8");
  const begin = text.indexOf(beginMarker);
  const end = text.indexOf(endMarker);
  if (begin < 0 || end < begin)
    throw new Error(`${path} must contain ${beginMarker}, followed by ${endMarker}`);
  const generated = [beginMarker, ...blocks].join("\n\n");
  writeFileSync(file, `${text.slice(0, begin)}${generated}\n\n${text.slice(end)}`);
}
