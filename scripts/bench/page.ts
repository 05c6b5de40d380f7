// Generates the results in docs/reference/benchmarks.md and the headline table in README.md.
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, release, totalmem, type } from "node:os";
import { getProgramFamily } from "../../test/support/programs.ts";
import type { BenchContext } from "./contestants.ts";
import { type BenchResult, format, median, SECTION_PEERS } from "./results.ts";

/** The sections of the page and their headings, in the order in which they run. */
export const PAGE_SECTIONS: Readonly<Record<string, string>> = {
  start: "Startup",
  keys: "Key-value store, three servers",
  costs: "Health queries on a follower, three servers",
  dns: "DNS over UDP, one server",
  failover: "Failover, three servers",
  waiting: "Blocking queries, three servers",
  ingress: "Ingress proxy, beside Traefik",
};

/** Explanations that follow a section's table. */
const SECTION_NOTES: Readonly<Record<string, string>> = {
  keys: `Memory is the sum of the resident set sizes, and Node.js sets its lower limit. On Linux
    x64, an empty Node.js 20 process has 38 MiB. With Kvorum's native modules and Node's network
    modules loaded it has 52 MiB, as much as a whole Consul server. Kvorum's code and heap come on
    top. About 44 MiB per server are pages of executables, which processes on one machine share, as
    are 38 MiB for Consul. Private memory is about 40 MiB per server, against 14 MiB for Consul.`,
  waiting: `Fresh servers have just started and wake their first blocking queries with code that
    Node.js has not optimized yet. Warm servers have done so five times. The median for idle queries
    leaves out one-time work, such as a full garbage collection after the connections open.`,
};

/**
 * The results shown in the README. The list is fixed so that the selection cannot favor either
 * program. Where a measurement has a better and a worse variant, both are listed.
 */
const HEADLINES = [
  "KV write, 1 connection",
  "KV write, 64 connections",
  "KV read, 64 connections",
  "Notifying 1,000 watchers of a key",
  "Health query for 10 instances (cached), stale, 16 connections",
  "DNS SRV, 3 instances (cached)",
  "DNS SRV, cycling through 10,000 services",
  "Failover, from killing the leader to the next write",
  "Dev agent startup, to the first response",
  "Three idle servers: memory",
  "Three idle servers: CPU",
];

/** Results that differ by less than this factor count as a tie. */
const TIE_FACTOR = 1.1;
const BEGIN_MARKER = "<!-- bench:begin -->";
const END_MARKER = "<!-- bench:end -->";

type PageRun = Pick<BenchContext, "contestants" | "figures" | "rounds" | "seconds">;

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
    this.#versions = `${readVersion(kvorum.program)} and ${readVersion(consul.program)}`;
  }

  /** Runs a section and writes the page. If the section fails, logs the error and returns false. */
  async record(name: string, measure: () => Promise<void>): Promise<boolean> {
    if (PAGE_SECTIONS[name] === undefined) throw new Error(`The page has no section "${name}"`);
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

  /** Writes the results so far to both files. Does nothing if there are no results yet. */
  write(): void {
    if (this.#run.figures.all().length === 0) return;
    replaceGenerated("docs/reference/benchmarks.md", this.#renderResults());
    replaceGenerated("README.md", this.#renderHeadlines());
  }

  #renderResults(): readonly string[] {
    const { figures, rounds, seconds } = this.#run;
    const command = ["npm run bench --", ...process.argv.slice(2)].join(" ");
    const tiePercent = Math.round((TIE_FACTOR - 1) * 100);
    const blocks = [
      [
        `- Programs: ${this.#versions}; Node.js ${process.versions.node}`,
        `- Machine: ${describeMachine()}; ${type()} ${release().split("-")[0]}`,
        `- Date: ${this.#date}`,
        `- Command: \`${command}\``,
      ].join("\n"),
      wrap(`Both programs use their default settings, except that the limit on connections per
        client is raised and Consul's update check is off. They take turns under the same load. Each
        figure is the median of at least ${rounds} rounds, and a round of load lasts ${seconds} s.
        Fresh servers and the memory per query are measured once. KV requests go to the leader, with
        values of 100 bytes and the default consistency mode. CPU time
        is the sum over all servers unless a row says otherwise.`),
      wrap(`The ratio is Kvorum's figure divided by the other program's. Higher is better for rates, and lower
        is better for everything else. A difference below ${tiePercent}% counts as a tie.`),
    ];
    for (const [name, heading] of Object.entries(PAGE_SECTIONS)) {
      const section = this.#sections.get(name);
      const rows =
        section === undefined ? [] : figures.all().slice(section.firstRow, section.endRow);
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
      wrap(`${this.#versions} with default settings, in one run on one machine (${describeMachine()}).
        A Kvorum agent uses mostly one core, so more cores would favor Consul. "Cached" rows repeat
        one query, which Kvorum serves from a cache.`),
      renderTable(rows),
    ];
  }
}

function renderTable(rows: readonly BenchResult[], peer = "Consul"): string {
  return [
    `| Measurement | Kvorum | ${peer} | Ratio | Ahead |`,
    "| --- | --: | --: | --: | --- |",
    ...rows.map((row) => renderRow(row, peer)),
  ].join("\n");
}

function renderRow({ name, unit, better, ours, theirs }: BenchResult, peer: string): string {
  const [kvorum, other] = [median(ours), median(theirs)];
  const suffix = unit === "per second" ? "/s" : unit.startsWith("%") ? unit : ` ${unit}`;
  const withUnit = (value: number): string => format(value) + (Number.isNaN(value) ? "" : suffix);
  const advantage = better === "more" ? kvorum / other : other / kvorum;
  const cells = [name, withUnit(kvorum), withUnit(other), format(kvorum / other)];
  return `| ${cells.join(" | ")} | ${nameWinner(advantage, peer)} |`;
}

/**
 * Returns the label of the winning program, or "Tie". `advantage` is the factor by which Kvorum
 * outperforms the peer.
 */
function nameWinner(advantage: number, peer: string): string {
  if (Number.isNaN(advantage)) return "Not measured";
  if (advantage >= TIE_FACTOR) return "Kvorum";
  return advantage <= 1 / TIE_FACTOR ? `**${peer}**` : "Tie";
}

function describeMachine(): string {
  const model = cpus()[0]?.model.trim() ?? "an unknown CPU";
  const memoryGiB = Math.round(totalmem() / 2 ** 30);
  return `${availableParallelism()} cores of ${model}, ${memoryGiB} GiB of memory`;
}

/** Returns the first line of the program's `version` output. */
function readVersion(program: string): string {
  const output = execFileSync(program, ["version"], { encoding: "utf8" });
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
function replaceGenerated(path: string, blocks: readonly string[]): void {
  const file = new URL(`../../${path}`, import.meta.url);
  const text = readFileSync(file, "utf8");
  const begin = text.indexOf(BEGIN_MARKER);
  const end = text.indexOf(END_MARKER);
  if (begin < 0 || end < begin)
    throw new Error(`${path} must contain ${BEGIN_MARKER}, followed by ${END_MARKER}`);
  const generated = [BEGIN_MARKER, ...blocks].join("\n\n");
  writeFileSync(file, `${text.slice(0, begin)}${generated}\n\n${text.slice(end)}`);
}
