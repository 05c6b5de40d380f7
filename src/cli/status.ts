import { type Client, StatusError } from "../api/client/index.ts";
import { crashOnBug } from "../lib/util/assert.ts";
import {
  type ClusterOverview,
  describeProblem,
  EMPTY_SERVER_TITLE,
  getProblemDefinition,
  type NodeNote,
  type OverviewNode,
  type RepeatedWarning,
  type ReportedProblem,
  type SurveyedServer,
} from "../model/index.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "./api-flags.ts";
import type { Command } from "./command.ts";
import { withApiClient } from "./command-helpers.ts";
import { formatHumanDuration } from "./docker/display.ts";
import { escapeControlCharacters, escapeToSingleLine } from "./escape.ts";
import { JSON_FORMAT_FLAG, wantsJson } from "./json-format.ts";
import { formatColumns } from "./table.ts";
import { formatUpgradeStatus } from "./upgrade/format.ts";

/** The results of a Nagios plugin. The position is the exit code. */
const VERDICTS = ["ok", "warning", "critical", "unknown"] as const;
type Verdict = (typeof VERDICTS)[number];
const UNKNOWN = VERDICTS.indexOf("unknown");

/** Longer than a client agent waits for a server, so that its error is the one to be printed. */
const TIMEOUT_MS = 20_000;
const NO_SERVER_ADVICE =
  'Check the servers with "kvorum members". If this agent was in a cluster, check its data_dir. If it has no cluster yet, run "kvorum init".';

export const statusCommand: Command = {
  usage: "status [options]",
  writes: false,
  help: "Shows the cluster's problems with their reasons, its rollouts, and its quorum. Also shows what is unusual about a server, and the warnings that agents keep logging. Works without a leader.\n\nExits with 0 if all is well, 1 for a warning, 2 for a critical problem, and 3 if the agent cannot be reached, evidence is missing, or the token may not see everything.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS.filter(({ name }) => name === "datacenter")],
  flags: [JSON_FORMAT_FLAG, { name: "json", kind: "bool", help: "The same as -format=json." }],
  flagErrorExitCode: UNKNOWN,
  async run(flags, terminal) {
    let verdict: Verdict = "unknown";
    let ownWarnings: readonly RepeatedWarning[] = [];
    await withApiClient({ flags, terminal, errorPrefix: "UNKNOWN" }, async (client) => {
      const isJson = wantsJson(flags);
      const options = { query: { ...client.readQuery, count: true }, timeoutMs: TIMEOUT_MS };
      const { body } = await client
        .ask("GET", "/v1/internal/ui/overview", options)
        .catch(async (error: unknown) => {
          if (error instanceof StatusError && error.status >= 500) {
            ownWarnings = await fetchOwnWarnings(client);
            // Each response replaces the advice, so this must follow the last request.
            terminal.advise?.(NO_SERVER_ADVICE);
          }
          throw error;
        });
      const overview = JSON.parse(body.toString("utf8")) as ClusterOverview;
      verdict = judge(overview);
      if (isJson)
        terminal.print(
          escapeControlCharacters(JSON.stringify({ Status: verdict, ...overview }, undefined, 2)),
        );
      else
        for (const line of formatOverview(overview, verdict))
          terminal.print(escapeToSingleLine(line));
      return 0;
    });
    for (const line of formatWarnings(ownWarnings)) terminal.error(escapeToSingleLine(line));
    return VERDICTS.indexOf(verdict);
  },
};

/** Returns the agent's own warnings, or none if it does not answer. */
async function fetchOwnWarnings(client: Client): Promise<readonly RepeatedWarning[]> {
  const response = await client
    .ask("GET", "/v1/internal/ui/warnings", { timeoutMs: TIMEOUT_MS })
    .catch(crashOnBug);
  return response ? (JSON.parse(response.body.toString("utf8")) as RepeatedWarning[]) : [];
}

function listCurrent({ Problems }: ClusterOverview): readonly ReportedProblem[] {
  return Problems.filter(({ Recovered }) => Recovered !== true);
}

function judge(overview: ClusterOverview): Verdict {
  const current = listCurrent(overview);
  if (current.some(({ Severity }) => Severity === "critical")) return "critical";
  if (current.some(({ Code }) => Code !== "health-unknown")) return "warning";
  return current.length > 0 || isPartial(overview) ? "unknown" : "ok";
}

/** Reports whether ACLs may hide problems, or the server has not loaded its nodes. */
function isPartial({ Partial, Totals }: ClusterOverview): boolean {
  return Partial || Totals.Nodes === 0;
}

function formatOverview(overview: ClusterOverview, verdict: Verdict): readonly string[] {
  const { Now, Problems, Rollouts, Totals, Servers = [] } = overview;
  const omitted = Totals.Problems - Problems.length;
  const sections = [
    [`${verdict.toUpperCase()}: ${summarize(overview)}`],
    [
      ...omitRepeatedRemedies(Problems).flatMap((problem) => formatProblem(problem, Now)),
      ...(omitted > 0 ? [`… and ${omitted} more`] : []),
    ],
    Rollouts.map(
      ({ Service, State, Updated, Desired }) =>
        `${Service}: ${State.replace("-", " ")}, ${Updated} of ${Desired} updated`,
    ),
    overview.Survey === undefined ? [] : formatSurvey(overview.Survey),
    [...formatCluster(overview), ...formatUpgradeStatus(overview.Upgrade)],
    // The evidence comes last, so that the lines above keep their positions for scripts.
    overview.Survey === undefined && Servers.length > 0 ? formatSurvey(Servers) : [],
    formatNotes(Servers),
    formatNodeNotes(overview.NodeNotes ?? []),
    formatWarnings(overview.RepeatedWarnings ?? []),
  ];
  return sections
    .filter(({ length }) => length > 0)
    .flatMap((lines) => ["", ...lines])
    .slice(1);
}

function countCurrent(overview: ClusterOverview): number {
  const recovered =
    overview.Totals.Recovered ?? overview.Problems.length - listCurrent(overview).length;
  return overview.Totals.Problems - recovered;
}

function summarize(overview: ClusterOverview): string {
  const count = countCurrent(overview);
  if (!isPartial(overview)) return count === 0 ? "no problems" : countOf(count, "problem");
  // A server without a leader may not have loaded its nodes and tokens, so no token would help.
  if (overview.Quorum.Leader === "")
    return `${countOf(count, "problem")}, and others may be hidden until there is a leader`;
  const hidden =
    "this token may not see the whole cluster; set KVORUM_HTTP_TOKEN to one with operator:read, node:read and service:read";
  return count === 0 ? hidden : `${countOf(count, "problem")}, and ${hidden}`;
}

/** Removes repeated remedies, so that each is printed only with its first problem. */
function omitRepeatedRemedies(problems: readonly ReportedProblem[]): readonly ReportedProblem[] {
  const given = new Set<string>();
  return problems.map((problem) => {
    const Remedies = problem.Remedies?.filter(({ Text }) => !given.has(Text)) ?? [];
    for (const { Text } of Remedies) given.add(Text);
    return { ...problem, Remedies };
  });
}

function formatSurvey(servers: readonly SurveyedServer[]): readonly string[] {
  const rows = servers.map(({ Name, Address, Membership, State }) => {
    const identity = [escapeToSingleLine(Name || Address), Membership];
    if (State === undefined) return [...identity, "-", "-", "-", "Unreachable"];
    const { Role, Epoch, LastIndex, Problems, Empty } = State;
    const condition = Problems.map((code) =>
      Empty && code === "data-damaged" ? EMPTY_SERVER_TITLE : getProblemDefinition(code).title,
    ).join(", ");
    return [...identity, Role, Epoch || "-", `${LastIndex}`, condition || "Running"];
  });
  const header = ["Server", "Membership", "Role", "Epoch", "Last index", "Condition"];
  return formatColumns([header, ...rows]).split("\n");
}

function formatNotes(servers: readonly SurveyedServer[]): readonly string[] {
  const lines = servers.flatMap(({ Name, Notes = [] }) =>
    Notes.map(({ Text }) => `  ${Name}: ${Text}`),
  );
  return lines.length === 0 ? [] : ["Notes on the servers:", ...lines];
}

function formatNodeNotes(notes: readonly NodeNote[]): readonly string[] {
  const lines = notes.map(({ Name, Note }) => `  ${Name}: ${Note.Text}`);
  return lines.length === 0 ? [] : ["Notes on the nodes:", ...lines];
}

function formatWarnings(warnings: readonly RepeatedWarning[]): readonly string[] {
  const lines = warnings.flatMap(({ Nodes, NodeCount, Text }) => {
    const nodes = Nodes.map(({ Name, Count }) => `${Name} (×${Count})`).join(", ");
    const more = NodeCount > Nodes.length ? ` and ${NodeCount - Nodes.length} more` : "";
    const source = NodeCount > 1 ? `. The latest line of ${Nodes[0]?.Name}` : "";
    return [`  On ${nodes}${more}${source}:`, `    ${Text}`];
  });
  return lines.length === 0 ? [] : ["Repeated in the logs:", ...lines];
}

function formatProblem(problem: ReportedProblem, now: number): readonly string[] {
  const { headline, details } = describeProblem(problem);
  const ageMs = now - (problem.Since ?? now);
  const verb = problem.MayBeOlder ? "first seen" : "began";
  const began = ageMs < 1_000 ? "" : `, ${verb} ${formatHumanDuration(ageMs).toLowerCase()} ago`;
  const label = problem.Recovered === true ? "past" : problem.Severity;
  const indent = " ".repeat("critical  ".length);
  return [
    `${label.padEnd(indent.length)}${headline}${began}`,
    ...details.map((line) => `${indent}${line}`),
  ];
}

function formatCluster(overview: ClusterOverview): readonly string[] {
  const { Quorum, Nodes, Totals } = overview;
  const leadership =
    Quorum.Leader === ""
      ? "no leader, so this may be out of date"
      : `leader ${Quorum.Leader}, tolerates ${countOf(Quorum.FailureTolerance, "failure")}`;
  const counts = new Map<string, number>();
  for (const state of Nodes.map(describeNode)) counts.set(state, (counts.get(state) ?? 0) + 1);
  if (Totals.Nodes > Nodes.length) counts.set("more", Totals.Nodes - Nodes.length);
  const nodes = [...counts].map(([condition, count]) => `${count} ${condition}`).join(", ");
  // Only a leader marks nodes as down.
  const asOf = Quorum.Leader === "" ? " when there last was a leader" : "";
  const services = formatServices(Totals);
  return [
    `Servers:  ${countOf(Quorum.Voters, "voter")}, ${leadership}`,
    ...(Nodes.length > 0 ? [`Nodes:    ${nodes}${asOf}`] : []),
    ...(services === undefined ? [] : [`Services: ${services}${asOf}`]),
  ];
}

/** A node that is ready, but fails a check of its own, serves nothing through DNS. */
function describeNode({ Status, Condition = Status, Checks }: OverviewNode): string {
  if (Condition !== "ready" || Checks === undefined) return Condition;
  return Checks === "maintenance" ? "in maintenance" : "with failing checks";
}

function formatServices({
  AllServices,
  Services,
  RunningTasks,
}: ClusterOverview["Totals"]): string | undefined {
  const tasks = `with ${countOf(RunningTasks, "running task")}`;
  if (AllServices !== undefined)
    return Services > 0 ? `${AllServices}, ${tasks}` : `${AllServices}`;
  return Services > 0 ? `${countOf(Services, "workload")}, ${tasks}` : undefined;
}

function countOf(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
