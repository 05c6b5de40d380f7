import type { Explanation } from "../../model/index.ts";
import type { ServiceCondition, TaskCondition } from "../../model/workload/index.ts";
import { StatusBadge, Tabs } from "../components.tsx";
import { ConditionBadge } from "../condition.tsx";
import { buildServiceHref } from "../router.ts";
import type { HealthStatus } from "../rules.ts";
import { explain, type MessageKey, t } from "../text.ts";
import { VirtualListPage } from "../virtual-list.tsx";

/** Tab bar for the orchestrator pages. */
export function OrchestratorTabs({ at }: { readonly at: string }) {
  return (
    <Tabs
      at={at}
      of={[
        ["tasks", t("deployments")],
        ["all-tasks", t("tasks")],
        ["stacks", t("stacks")],
        ["networks", t("networks")],
        ["secrets", t("secrets")],
        ["configs", t("configs")],
        ["compose", t("composeTab")],
      ]}
    />
  );
}

interface DeploymentRow {
  readonly Name: string;
  readonly Status: HealthStatus;
  readonly Condition?: ServiceCondition;
  readonly Program: string;
  readonly Stack: string;
  readonly Running: number;
  readonly Wanted: number | null;
  readonly Update: string;
}
const DEPLOYMENT_STATES = {
  critical: "notRunning",
  warning: "partly",
  passing: "running",
  none: "notRunningNow",
} as const satisfies Record<HealthStatus, MessageKey>;

/** Lists the services that the orchestrator runs. */
export function DeploymentsPage() {
  return (
    <>
      <OrchestratorTabs at="tasks" />
      <VirtualListPage<DeploymentRow>
        path="v1/internal/ui/list/deployments"
        title={t("deployments")}
        filterPlaceholder={t("filterDeployments")}
        states={DEPLOYMENT_STATES}
        keyOf={({ Name }) => Name}
        empty={
          <>
            <p>{t("noDeployments")}</p>
            <pre>
              kvorum service create --name web --replicas 3 process node examples/hello-server.js
            </pre>
          </>
        }
        row={({ Name, Status, Condition, Program, Running, Wanted, Update }) => (
          <a class="row" href={buildServiceHref(Name)}>
            {Condition ? (
              <ConditionBadge condition={Condition} />
            ) : (
              <StatusBadge status={Status} word={t(DEPLOYMENT_STATES[Status])} />
            )}
            <b>{Name}</b>
            <span class="more">{Program}</span>
            <span class="count">
              {Update === "updating" ? `${t("updating")} · ` : ""}
              {Wanted === null
                ? t("onNodes", { n: Running })
                : t("runningOf", { running: Running, n: Wanted })}
            </span>
          </a>
        )}
      />
    </>
  );
}

interface TaskRow {
  readonly ID: string;
  readonly Name: string;
  readonly Service: string;
  readonly Status: HealthStatus;
  readonly Condition: TaskCondition;
  readonly Node: string;
  readonly Explanation: Explanation;
}
const TASK_STATUS_MESSAGE_KEYS = {
  critical: "failed",
  warning: "needsAttention",
  passing: "running",
  none: "notRunningNow",
} as const satisfies Record<HealthStatus, MessageKey>;

/** Lists all tasks with the reason for their state, failed and pending ones first. */
export function TasksPage() {
  return (
    <>
      <OrchestratorTabs at="all-tasks" />
      <VirtualListPage<TaskRow>
        path="v1/internal/ui/list/tasks"
        title={t("tasks")}
        filterPlaceholder={t("filterTasks")}
        states={TASK_STATUS_MESSAGE_KEYS}
        keyOf={({ ID }) => ID}
        empty={t("noneYet")}
        row={({ Name, Service, Condition, Node, Explanation }) => (
          <a class="row" href={buildServiceHref(Service)}>
            <ConditionBadge condition={Condition} />
            <b>{Name}</b>
            <span class="more">{explain(Explanation)}</span>
            <span class="count">{Node}</span>
          </a>
        )}
      />
    </>
  );
}
