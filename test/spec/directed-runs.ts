// Checks that each rule of spec/raft.qnt is needed, with the runs of spec/directed_runs.qnt.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { SPEC_DIRECTORY, Specification } from "./quint.ts";

const FILE = "directed_runs.qnt";

/** The rules that no run can justify, by the reason. */
const RULES_WITHOUT_RUNS = {
  "They keep the cluster available": [
    "Only an election begins a term, and a pre-vote does not",
    "Only a voter campaigns",
    "A voter remains",
    "A new voter was a learner",
    "A new voter has acknowledged an entry of the leader's term",
  ],
  "They matter for an old copy of a disk, which the specification lacks": [
    "A server that waits for admission ignores requests",
    "A heartbeat commits nothing in a log below its floor",
    "A damaged server always needs admission",
  ],
  "They protect compacted entries, which a specified log keeps": [
    "A snapshot has the term and the configuration of its last entry",
    "A stored snapshot covers the compacted entries",
    "A follower stores only a snapshot that its log lacks",
  ],
  "A candidate has used its vote, and cannot win a term that has a leader": [
    "Only a follower votes for others or follows a leader",
  ],
};

interface DirectedRun {
  readonly name: string;
  readonly without: readonly string[];
  readonly violates: string;
}

/** Returns the number of runs, and a report for each run or rule that is not as documented. */
export function checkDirectedRuns(): { count: number; faults: string[] } {
  const specification = new Specification(FILE);
  const runs = readRuns();
  const explained = new Set([
    ...runs.flatMap(({ without, violates }) => [...without, violates]),
    ...Object.values(RULES_WITHOUT_RUNS).flat(),
  ]);
  const rules = listMatches(readSource("raft.qnt"), /\brule\("(.+?)"/g);
  const faults = [
    ...runs.flatMap((run) => checkRun(specification, run)),
    ...rules.filter((rule) => !explained.has(rule)).map((rule) => `No run needs "${rule}"`),
    ...[...explained].filter((rule) => !rules.includes(rule)).map((rule) => `No rule "${rule}"`),
  ];
  return { count: runs.length, faults };
}

/** Each of the run's rules must stop it, and without them all it must violate its invariant. */
function checkRun(
  specification: Specification,
  { name, without, violates }: DirectedRun,
): string[] {
  const faults: string[] = [];
  for (const rule of without) {
    const stoppedBy = specification.begin(without.filter((other) => other !== rule))([name]);
    if (stoppedBy !== rule)
      faults.push(`${name} should stop at "${rule}": ${stoppedBy ?? "it ends"}`);
  }
  const take = specification.begin(without);
  const outcome = take([name]) ?? take(["safety"]);
  if (outcome !== violates)
    faults.push(`${name} should violate ${violates}: ${outcome ?? "it is safe"}`);
  return faults;
}

function readRuns(): DirectedRun[] {
  const pattern = /((?: *\/{3} Without: .+\n)+) *\/{3} Violates: (.+)\n *run (\w+)/g;
  return [...readSource(FILE).matchAll(pattern)].map(
    ([, rules = "", violates = "", name = ""]) => ({
      name,
      without: listMatches(rules, /Without: (.+)/g),
      violates,
    }),
  );
}

function readSource(file: string): string {
  return readFileSync(join(SPEC_DIRECTORY, file), "utf8");
}

function listMatches(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, match = ""]) => match);
}
