import type { DockerCommand } from "../../../cli/docker/command.ts";
import { formatHumanDuration } from "../../../cli/docker/display.ts";
import { EngineResponseError } from "../../../cli/docker/engine-api.ts";
import { escapeToSingleLine } from "../../../cli/escape.ts";
import { PRETTY_FORMAT_FLAG, wantsJson } from "../../../cli/json-format.ts";
import { findPart, formatRemedy } from "../../../model/index.ts";
import type {
  AutoscalingExplanation,
  ScheduleHistory,
  TaskPlacementExplanation,
  WorkloadExplainResponse,
} from "../../../model/workload/index.ts";

/** Maximum number of task names to list when several tasks share an explanation. */
const MAX_MERGED_NAMES = 3;
/** The workload does not exist, the caller may not read workloads, or this agent serves none. */
const NO_WORKLOAD_STATUSES: ReadonlySet<number> = new Set([404, 403, 503]);

export const whyCommand: DockerCommand = {
  usage: "why [OPTIONS] SERVICE[:PORT]|TASK|NODE",
  writes: false,
  help: "Explains task placement, why tasks are not running, and where ports are routed\n\n    $ kvorum why web       all tasks of the service, or its instances and recent events\n    $ kvorum why web.2     a single task\n    $ kvorum why shop/web  a Kubernetes workload, as NAMESPACE/NAME\n    $ kvorum why node-3    the tasks on a node\n    $ kvorum why web:8080  where this node routes connections to port 8080\n    $ kvorum why :8080     the same, for whichever service publishes the port",
  flags: [
    PRETTY_FORMAT_FLAG,
    {
      name: "kind",
      kind: "string",
      help: "Type of object to look up if the name is ambiguous",
      value: "service|task|node",
    },
  ],
  async execute({ args: [name = ""], api, flags, terminal }) {
    const isJson = wantsJson(flags);
    const kind = flags.string("kind");
    const [, service = "", port] = /^(.*):(\d+)$/.exec(name) ?? [];
    const subject =
      port === undefined ? { name, ...(kind === "" ? {} : { kind }) } : { name: service, port };
    const catalog = await import("../../../cli/catalog/explain.ts");
    const mayBeInCatalog = api.isAgentApi && port === undefined && ["", "service"].includes(kind);
    const explanation = await api
      .get("/swarm/why", { query: subject })
      .catch(async (error: unknown) => {
        if (!(error instanceof EngineResponseError) || !mayBeInCatalog) throw error;
        // Without a leader, the servers can still serve their last known catalog.
        const staleReason = error.status === 500 ? error.message : undefined;
        if (staleReason === undefined && !NO_WORKLOAD_STATUSES.has(error.status)) throw error;
        const found = await catalog.explainCatalogService(api.client, name, staleReason);
        if (!found) throw error;
        return found;
      });
    const { realClock } = await import("../../../lib/platform/index.ts");
    const lines =
      explanation.kind === "catalog-service"
        ? catalog.formatCatalogExplanation(explanation)
        : formatExplanation(explanation, realClock.wall());
    if (isJson) terminal.print(JSON.stringify(explanation, undefined, 2));
    else for (const line of lines) terminal.print(escapeToSingleLine(line));
    return 0;
  },
};

function formatExplanation(explanation: WorkloadExplainResponse, now: number): readonly string[] {
  const { name, summary, kind, tasks, omitted, autoscaling, condition, schedule } = explanation;
  const shortened = tasks.map((task) => omitRepeatedReason(task, summary));
  return [
    `${name}: ${summary}`,
    // The summary of a healthy object already says that it runs or is ready.
    ...([undefined, "running", "ready"].includes(condition) ? [] : [`  State: ${condition}`]),
    ...(autoscaling === undefined ? [] : formatAutoscaling(autoscaling, now)),
    ...(kind === "task" ? tasks.flatMap(formatRemedies) : formatTasks(shortened, now)),
    ...(omitted > 0 ? [`  … and ${omitted} more`] : []),
    ...(schedule === undefined ? [] : formatRuns(schedule, now)),
  ];
}

function formatRuns({ runs, lastSuccessAt }: ScheduleHistory, now: number): readonly string[] {
  const formatAge = (at: number): string => `${formatHumanDuration(now - at).toLowerCase()} ago`;
  const lines = runs.map(({ name, result, startedAt, endedAt, reason }) => {
    const duration =
      endedAt === undefined
        ? ""
        : `, took ${formatHumanDuration(endedAt - startedAt).toLowerCase()}`;
    const cause = reason === undefined ? "" : `: ${reason.Text}`;
    return `  ${name}  ${result} (began ${formatAge(startedAt)}${duration})${cause}`;
  });
  return [
    ...(lines.length > 0 ? ["Recent runs:", ...lines] : []),
    `Last success: ${lastSuccessAt === undefined ? "none recorded" : formatAge(lastSuccessAt)}`,
  ];
}

/** Omits the reason why a task is pending if the summary has already given it. */
function omitRepeatedReason(
  task: TaskPlacementExplanation,
  summary: string,
): TaskPlacementExplanation {
  const reason = findPart(task.explanation, "task-pending")?.Params?.["reason"];
  if (typeof reason !== "object" || !summary.includes(reason.Text)) return task;
  return { ...task, text: task.text.replace(reason.Text, "see above") };
}

function formatAutoscaling(
  { min, max, summary, lastChange }: AutoscalingExplanation,
  now: number,
): readonly string[] {
  const decision = `  Autoscaling (${min} to ${max}): ${summary}`;
  if (lastChange === undefined) return [decision];
  const { from, to, at, reason } = lastChange;
  const age = formatHumanDuration(now - at).toLowerCase();
  return [decision, `    Scaled from ${from} to ${to}, ${age} ago: ${reason}`];
}

/** Lists the current tasks, and then those that have ended, the most recent first. */
function formatTasks(tasks: readonly TaskPlacementExplanation[], now: number): readonly string[] {
  const current = tasks.filter(({ endedAt }) => endedAt === undefined);
  const ended = tasks
    .filter(({ endedAt }) => endedAt !== undefined)
    .sort((a, b) => Number(b.endedAt) - Number(a.endedAt));
  const heading = ended.length > 0 ? ["Ended tasks:"] : [];
  return [...mergeRepeats(current, now), ...heading, ...mergeRepeats(ended, now)];
}

function formatEnd({ endedAt }: TaskPlacementExplanation, now: number): string {
  return endedAt === undefined ? "" : ` (${formatHumanDuration(now - endedAt).toLowerCase()} ago)`;
}

/**
 * Formats the tasks' explanations. Tasks that are not running and have the same explanation are
 * merged into one entry.
 */
function mergeRepeats(tasks: readonly TaskPlacementExplanation[], now: number): readonly string[] {
  const groups = new Map<
    string,
    { readonly task: TaskPlacementExplanation; readonly names: string[] }
  >();
  for (const [index, task] of tasks.entries()) {
    const isDistinct = task.state === "running";
    const key = isDistinct ? String(index) : JSON.stringify([task.text, formatRemedies(task)]);
    const group = groups.get(key) ?? { task, names: [] };
    group.names.push(task.name);
    groups.set(key, group);
  }
  return [...groups.values()].flatMap(({ task, names }) => [
    `  ${summarizeNames(names)}  ${task.text}${formatEnd(task, now)}`,
    ...formatRemedies(task),
  ]);
}

function summarizeNames(names: readonly string[]): string {
  const distinct = [...new Set(names)];
  const shown =
    distinct.slice(0, MAX_MERGED_NAMES).join(", ") +
    (distinct.length > MAX_MERGED_NAMES ? ", …" : "");
  return names.length > Math.min(distinct.length, MAX_MERGED_NAMES)
    ? `${shown} (${names.length} tasks)`
    : shown;
}

function formatRemedies({ remedies = [], fixes }: TaskPlacementExplanation): readonly string[] {
  return remedies.map((Text, at) => `    ${formatRemedy(fixes?.[at] ?? { Text })}`);
}
