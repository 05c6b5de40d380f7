import type { EngineNode, NodeCondition, NodeSpec } from "../../model/workload/index.ts";
import { sendJson, useMutation } from "../api.ts";
import {
  Breadcrumbs,
  ErrorMessage,
  LoadingBoundary,
  PageTitle,
  PropertyList,
  Section,
  StatusBadge,
} from "../components.tsx";
import { ConditionBadge } from "../condition.tsx";
import { type ListDefinition, ListPage, ListSection, type RowFormat, Rows } from "../list.tsx";
import { useLiveQuery } from "../live.ts";
import { IfWritable } from "../permissions.tsx";
import { buildHref } from "../router.ts";
import {
  type CatalogNode,
  type CatalogService,
  getInstanceTitle,
  getWorstStatus,
  type HealthStatus,
} from "../rules.ts";
import { type MessageKey, t } from "../text.ts";
import { UsageCharts } from "../usage/charts.tsx";
import { HealthCheckList } from "./checks.tsx";
import { describeSession, type Session } from "./lock-holder.tsx";
import { useOverview } from "./overview/data.ts";
import { TASK_LIST } from "./tasks.tsx";
import { DrainAction } from "./volumes/drain.tsx";
import { VOLUME_LIST } from "./volumes/list.tsx";

interface NodeRow {
  readonly Name: string;
  readonly Status: HealthStatus;
  readonly Condition?: NodeCondition;
  readonly Reason: string;
  readonly Address: string;
  readonly Services: number;
  readonly UnhealthyServices: number;
  readonly Leader: boolean;
}
type Availability = NodeSpec["Availability"];
const AVAILABILITY = {
  active: "takesTasks",
  pause: "takesNoNewTasks",
  drain: "takesNoTasks",
} as const satisfies Record<Availability, MessageKey>;

const MAX_SHOWN = 100;

const NODE_LIST: ListDefinition<NodeRow> = {
  name: "nodes",
  states: { none: "otherStates" },
  keyOf: ({ Name }) => Name,
  hrefOf: ({ Name }) => buildHref("nodes", Name, "health-checks"),
  columns: [
    {
      head: "state",
      kind: "status",
      cell: (row) => <NodeBadge condition={row.Condition} status={row.Status} />,
    },
    {
      head: "name",
      kind: "name",
      cell: ({ Name, Leader }) => (
        <>
          {Name} {Leader ? <small>★ {t("leader")}</small> : null}
        </>
      ),
    },
    { head: "reason", kind: "more", cell: ({ Reason, Address }) => Reason || Address },
    {
      head: "services",
      kind: "text",
      cell: ({ Services, UnhealthyServices: n }) =>
        t("servicesCount", { n: Services }) + (n === 0 ? "" : `, ${t("unhealthyCount", { n })}`),
    },
  ],
};

export function NodesPage() {
  return (
    <ListPage
      list={NODE_LIST}
      title={t("nodes")}
      filterPlaceholder={t("filterNodes")}
      empty={t("noneYet")}
    />
  );
}

/** Shows a node's condition, unless it is ready or unchecked but has a failing check of its own. */
function NodeBadge({
  condition,
  status,
}: {
  readonly condition: NodeCondition | undefined;
  readonly status: HealthStatus;
}) {
  const hasFailingCheck = status === "critical" || status === "warning";
  const isNeutral = condition === "ready" || condition === "unchecked";
  if (condition === undefined || (isNeutral && hasFailingCheck))
    return <StatusBadge status={status} />;
  return <ConditionBadge condition={condition} />;
}

/**
 * Returns the worst status of a service's checks. If `serviceId` is empty, uses the node's own
 * checks.
 */
function getStatusOf({ Checks }: CatalogNode, serviceId: string): HealthStatus {
  return getWorstStatus((Checks ?? []).filter(({ ServiceID }) => ServiceID === serviceId));
}

export function NodePage({ name }: { readonly name: string }) {
  const path = encodeURIComponent(name);
  const filters = encodeURIComponent(JSON.stringify({ name: [name] }));
  // Requests for swarm nodes or usage would activate workloads in a cluster that serves only the
  // store.
  const overview = useOverview().value;
  const isOrchestrated = overview?.Orchestrated === true;
  const summary = overview?.Nodes.find(({ Name }) => Name === name);
  const showsChecks = summary?.ID === "" && summary.Condition !== "unchecked";
  const condition = showsChecks ? undefined : summary?.Condition;
  const live = useLiveQuery(
    [
      `v1/internal/ui/node/${path}`,
      `v1/session/node/${path}`,
      ...(isOrchestrated ? [`v1/engine/nodes?filters=${filters}`] : []),
    ],
    ([node, sessions, engineNodes]) => ({
      node: node as CatalogNode,
      sessions: (sessions as readonly Session[] | undefined) ?? [],
      engineNode: (engineNodes as readonly EngineNode[] | undefined)?.find(
        ({ Description }) => Description?.Hostname === name,
      ),
    }),
  );
  return (
    <>
      <Breadcrumbs of={[[t("nodes"), buildHref("nodes")]]} />
      <PageTitle>{name}</PageTitle>
      <LoadingBoundary live={live}>
        {({ node, sessions, engineNode }) => (
          <>
            <div class="card summary">
              <PropertyList
                of={[
                  [
                    t("state"),
                    <NodeBadge key="state" condition={condition} status={getStatusOf(node, "")} />,
                  ],
                  [t("address"), node.Address],
                  ...Object.entries(node.Meta ?? {}).filter(([, value]) => value !== ""),
                  ["ID", node.ID],
                ]}
              />
              {engineNode === undefined ? null : (
                <AvailabilityActions node={engineNode} isDown={condition === "down"} />
              )}
            </div>
            {isOrchestrated ? (
              <>
                <UsageCharts kind="node" name={name} />
                <ListSection
                  list={TASK_LIST}
                  query={{ node: name }}
                  title={t("tasks")}
                  href={buildHref("all-tasks")}
                />
                <ListSection
                  list={VOLUME_LIST}
                  query={{ node: name }}
                  title={t("volumes")}
                  href={buildHref("volumes")}
                />
              </>
            ) : null}
            <NodeServices node={node} isDown={summary?.Condition === "down"} />
            <HealthCheckList checks={node.Checks ?? []} />
            <Sessions sessions={sessions} />
          </>
        )}
      </LoadingBoundary>
    </>
  );
}

/** Lists the node's instances in the catalog. */
function NodeServices({ node, isDown }: { readonly node: CatalogNode; readonly isDown: boolean }) {
  const services = node.Services ?? [];
  if (services.length === 0) return null;
  const format: RowFormat<CatalogService> = {
    keyOf: ({ ID }) => ID,
    hrefOf: ({ ID, Service }) =>
      buildHref("services", Service, "instances", node.Node, ID, "health-checks"),
    columns: [
      {
        head: "state",
        kind: "status",
        cell: ({ ID }) =>
          isDown ? (
            <ConditionBadge condition="unreachable" />
          ) : (
            <StatusBadge status={getStatusOf(node, ID)} />
          ),
      },
      { head: "name", kind: "name", cell: ({ Service }) => Service },
      {
        head: "reason",
        kind: "more",
        cell: (Service) => getInstanceTitle({ Node: node, Service, Checks: [] }),
      },
      {
        head: "address",
        kind: "count",
        cell: ({ Port }) => (Port === 0 ? "" : t("port", { port: String(Port) })),
      },
    ],
  };
  return (
    <Section title={t("services")} count={services.length}>
      <Rows format={format} label={t("services")} rows={services.slice(0, MAX_SHOWN)} />
      {services.length > MAX_SHOWN ? (
        <p class="empty">{t("moreNotShown", { n: services.length - MAX_SHOWN })}</p>
      ) : null}
    </Section>
  );
}

/** Shows and changes the node's availability for tasks. */
function AvailabilityActions({
  node,
  isDown,
}: {
  readonly node: EngineNode;
  readonly isDown: boolean;
}) {
  const { ID, Version, Spec } = node;
  const [run, error] = useMutation();
  const set = (Availability: Availability): void =>
    run(async () => {
      await sendJson("POST", `v1/engine/nodes/${ID}/update?version=${Version.Index}`, {
        ...Spec,
        Availability,
      });
      return undefined;
    });
  return (
    <div class="actions line">
      <span>{t(isDown ? "nodeIsDown" : AVAILABILITY[Spec.Availability])}</span>
      {Spec.Availability === "active" ? null : (
        <IfWritable>
          <button type="button" onClick={() => set("active")}>
            {t("activate")}
          </button>
        </IfWritable>
      )}
      {Spec.Availability === "active" ? (
        <IfWritable>
          <button type="button" onClick={() => set("pause")}>
            {t("pauseNode")}
          </button>
        </IfWritable>
      ) : null}
      <DrainAction node={node} />
      <ErrorMessage text={error} />
    </div>
  );
}

function Sessions({ sessions }: { readonly sessions: readonly Session[] }) {
  const [run, error] = useMutation();
  const end = (session: Session): void =>
    run(async () => {
      if (confirm(t("endSessionReally", { name: describeSession(session) })))
        await sendJson("PUT", `v1/session/destroy/${session.ID}`);
      return undefined;
    });
  return (
    <section>
      <h2>{t("sessions")}</h2>
      {sessions.length === 0 ? <p class="empty">{t("noSessions")}</p> : null}
      <ul class="plain">
        {sessions.map((session) => (
          <li key={session.ID}>
            <span title={session.ID}>{describeSession(session)}</span>
            {session.TTL === "" ? "" : `, TTL ${session.TTL}`}, {session.Behavior}{" "}
            <IfWritable rule={["session", session.Node]}>
              <button type="button" onClick={() => end(session)}>
                {t("endSession")}
              </button>
            </IfWritable>
          </li>
        ))}
      </ul>
      <ErrorMessage text={error} />
    </section>
  );
}
