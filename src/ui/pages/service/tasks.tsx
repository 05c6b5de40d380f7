import type { TaskUsage } from "../../../model/index.ts";
import type {
  TaskPlacementExplanation,
  WorkloadExplainResponse,
} from "../../../model/workload/index.ts";
import { Section, StatusBadge, Table } from "../../components.tsx";
import { ConditionBadge } from "../../condition.tsx";
import { CONDITION_STATUSES } from "../../condition-statuses.ts";
import { useCanWrite } from "../../permissions.tsx";
import { RemedyList } from "../../remedies.tsx";
import { buildHref } from "../../router.ts";
import { type HealthStatus, sortUnhealthyFirst } from "../../rules.ts";
import { explain, t } from "../../text.ts";
import { USAGE_METRIC_NAMES, useUsagePolling } from "../../usage/data.ts";
import { formatResourceAmount, METRIC_MESSAGE_KEYS } from "../../usage/format.ts";
import { buildLogsHref } from "./logs.tsx";
import { buildTerminalHref } from "./terminal.tsx";

/** Maximum number of rows in each table. The remaining tasks are listed on the tasks page. */
const MAX_SHOWN = 25;
/**
 * Maximum number of tasks for which per-task usage is fetched. The usage endpoint is not paginated,
 * so larger services show only their total usage.
 */
const MAX_MEASURED_TASKS = 500;
const ENDED = new Set(["complete", "failed", "rejected", "orphaned", "shutdown", "remove"]);

const isCurrent = ({ state, desiredState }: TaskPlacementExplanation): boolean =>
  !ENDED.has(state) && desiredState !== "shutdown" && desiredState !== "remove";

const getTaskStatus = ({ condition = "running" }: TaskPlacementExplanation): HealthStatus =>
  CONDITION_STATUSES[condition];

/** Lists a service's current tasks with their usage, and its ended tasks on request. */
export function TaskTables({
  why: { id, name, summary, explanation, tasks, omitted },
  runningTasks,
}: {
  readonly why: WorkloadExplainResponse;
  readonly runningTasks: number;
}) {
  // The sort is stable, so tasks with the same status stay in slot order.
  const current = sortUnhealthyFirst(tasks.filter(isCurrent), getTaskStatus, () => "");
  const ended = tasks.filter((task) => !isCurrent(task));
  const more = omitted + Math.max(0, current.length - MAX_SHOWN);
  const table = { label: t("tasks"), service: name, tasks: current };
  return (
    <Section title={t("tasks")}>
      <p class="hint-above">{explain(explanation, summary)}.</p>
      {runningTasks > MAX_MEASURED_TASKS ? (
        <TaskTable {...table} />
      ) : (
        <MeasuredTaskTable {...table} serviceId={id} />
      )}
      {more === 0 ? null : (
        <p>
          <a href={`${buildHref("all-tasks")}?filter=${encodeURIComponent(name)}`}>
            {t("moreTasks", { n: more })}
          </a>
        </p>
      )}
      {ended.length === 0 ? null : (
        <details>
          <summary>{t("endedTasks")}</summary>
          <TaskTable label={t("endedTasks")} service={name} tasks={ended} />
        </details>
      )}
    </Section>
  );
}

interface TaskTableProps {
  readonly label: string;
  readonly service: string;
  readonly tasks: readonly TaskPlacementExplanation[];
  /** If absent, the table has no usage columns. */
  readonly samples?: readonly TaskUsage[];
}

function MeasuredTaskTable({
  serviceId,
  ...table
}: TaskTableProps & { readonly serviceId: string }) {
  const { value = [] } = useUsagePolling<readonly TaskUsage[]>(
    `v1/usage/tasks?service=${serviceId}`,
  );
  return <TaskTable {...table} samples={value} />;
}

function TaskTable({ label, service, tasks, samples }: TaskTableProps) {
  const canWrite = useCanWrite();
  if (tasks.length === 0) return null;
  const metrics = samples === undefined ? [] : USAGE_METRIC_NAMES;
  const usageHeads = metrics.map((metric) => t(METRIC_MESSAGE_KEYS[metric]));
  return (
    <Table label={label} heads={[t("name"), t("state"), t("node"), ...usageHeads, t("reason"), ""]}>
      {tasks.slice(0, MAX_SHOWN).map((task) => {
        const usage = samples?.find(({ id }) => id === task.id)?.usage;
        return (
          <tr key={task.id}>
            <th scope="row">{task.name}</th>
            <td>
              {task.condition ? (
                <ConditionBadge condition={task.condition} />
              ) : (
                <StatusBadge status="none" word={task.state} />
              )}
            </td>
            <td>{task.node || "–"}</td>
            {metrics.map((metric) => {
              const value = usage?.[metric];
              return (
                <td key={metric}>
                  {typeof value === "number" ? formatResourceAmount(value, metric) : "–"}
                </td>
              );
            })}
            <td class="reason">
              <TaskReason task={task} />
            </td>
            <td>
              {task.node === "" ? null : <a href={buildLogsHref(service, task.id)}>{t("logs")}</a>}{" "}
              {canWrite && task.state === "running" && task.condition !== "unreachable" ? (
                <a href={buildTerminalHref(service, task.id)}>{t("terminal")}</a>
              ) : null}
            </td>
          </tr>
        );
      })}
    </Table>
  );
}

/** Shows a task's explanation, and its error unless the explanation already includes it. */
function TaskReason({
  task: { text, explanation, error, remedies = [], fixes },
}: {
  readonly task: TaskPlacementExplanation;
}) {
  const lines = [explain(explanation, text), ...(text.includes(error) ? [] : [error])];
  return (
    <>
      {lines.map((line) => (
        <div key={line}>{line}</div>
      ))}
      <RemedyList remedies={fixes ?? remedies.map((Text) => ({ Code: "text", Text }))} />
    </>
  );
}
