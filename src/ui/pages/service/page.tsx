import { useRef } from "preact/hooks";
import {
  Breadcrumbs,
  FilterInput,
  LoadingBoundary,
  PageTitle,
  Section,
  StatusBadge,
  Tabs,
} from "../../components.tsx";
import { type RowFormat, Rows, useList } from "../../list.tsx";
import type { LiveQueryState } from "../../live.ts";
import { NamespaceContext, useCanWrite } from "../../permissions.tsx";
import { buildHref, useQueryParam, useRoute } from "../../router.ts";
import { formatTags, type HealthStatus } from "../../rules.ts";
import { SettingsEditor } from "../../settings/editor.tsx";
import { explain, t } from "../../text.ts";
import { UsageCharts } from "../../usage/charts.tsx";
import { buildApplicationHref, parseApplicationId } from "../application/identity.ts";
import { ServiceEvents } from "../events.tsx";
import { useOverview } from "../overview/data.ts";
import { ProblemList } from "../overview/problems.tsx";
import { RolloutList } from "../overview/rollouts.tsx";
import { ServiceActions } from "./actions.tsx";
import { useWorkload, type Workload } from "./data.ts";
import {
  RouteTable,
  ServiceSubtitle,
  ServiceSummary,
  VersionTable,
  VolumeTable,
} from "./details.tsx";
import { ServiceLogs } from "./logs.tsx";
import { RunTable } from "./runs.tsx";
import { TaskTables } from "./tasks.tsx";
import { ServiceTerminal } from "./terminal.tsx";

/** Events are fetched again at this interval, because they have no blocking query of their own. */
const EVENTS_INTERVAL_MS = 3_000;

/** The tabs next to a service's summary, by the last segment of their URL. */
const TABS = [
  { path: "logs", label: "logs", Content: ServiceLogs },
  { path: "terminal", label: "terminal", Content: ServiceTerminal },
  { path: "configuration", label: "configurationTab", Content: ServiceConfiguration },
] as const;

interface InstanceRow {
  readonly ID: string;
  /** Set if the instance is a task. */
  readonly Task?: string;
  readonly Node: string;
  readonly Address: string;
  readonly Status: HealthStatus;
  readonly Reason: string;
  readonly Tags: readonly string[];
}

/** Maximum numbers of instances shown. The rest can be found with the filter. */
const MAX_SHOWN = 300;
const MAX_SHOWN_SECONDARY = 5;

/**
 * The page of a service, whether it is only registered in the catalog or run by the orchestrator.
 */
export function ServicePage({ name }: { readonly name: string }) {
  const live = useWorkload(name);
  const { value: workload, error, status } = live;
  const tabs = useServiceTabs(name, live);
  const overview = useOverview(name).value;
  const isLoading = workload === undefined && error === "";
  const eventsVersion = String(Math.floor((overview?.Now ?? 0) / EVENTS_INTERVAL_MS));
  const applications = (workload?.details?.Applications ?? [])
    .slice(0, 1)
    .map((id) => [parseApplicationId(id).name, buildApplicationHref(id)] as const);
  return (
    <>
      <Breadcrumbs of={[[t("services"), buildHref("services")], ...applications]} />
      <PageTitle>{name}</PageTitle>
      {workload?.details && <ServiceSubtitle details={workload.details} />}
      {tabs.bar}
      {status === 403 ? <p class="hint-above">{t("mayNotSeeTasks")}</p> : null}
      {isLoading ? (
        <p class="empty">{t("loading")}</p>
      ) : (
        <>
          {overview?.Problems.length ? <ProblemList overview={overview} /> : null}
          {overview?.Rollouts.length ? <RolloutList overview={overview} /> : null}
          {tabs.content ?? (
            <>
              {workload ? <WorkloadSections workload={workload} /> : <InstanceList name={name} />}
              <ServiceEvents name={name} version={eventsVersion} />
            </>
          )}
        </>
      )}
    </>
  );
}

function WorkloadSections({ workload: { why, details } }: { readonly workload: Workload }) {
  const { autoscaling } = why;
  const owner = details?.Owner;
  return (
    <>
      <div class="card summary">
        {details === undefined ? why.summary : <ServiceSummary details={details} />}
        {details === undefined ? null : <ServiceActions why={why} details={details} />}
      </div>
      <RunTable history={why.schedule} />
      <UsageCharts kind="service" name={why.id} />
      {autoscaling === undefined ? null : (
        <Section title={t("autoscaling")}>
          <div class="card">
            <b>{t("replicaRange", { min: autoscaling.min, max: autoscaling.max })}</b>
            <p class="sentence">{explain(autoscaling.explanation, autoscaling.summary)}.</p>
          </div>
        </Section>
      )}
      <NamespaceContext.Provider value={owner?.FrontEnd === "kubernetes" ? owner.Namespace : ""}>
        <TaskTables why={why} runningTasks={details?.RunningTasks ?? 0} />
      </NamespaceContext.Provider>
      <InstanceList name={why.name} isSecondary />
      {details === undefined ? null : (
        <>
          <RouteTable routes={details.Routes} />
          <VolumeTable volumes={details.Volumes} />
          <VersionTable details={details} />
        </>
      )}
    </>
  );
}

/**
 * Returns the tab bar of a service that the orchestrator runs, and the content of the selected tab.
 * There is no content if the summary is selected.
 */
function useServiceTabs(name: string, { value, status }: LiveQueryState<Workload | null>) {
  const [, , selected] = useRoute().segments;
  const tab = TABS.find(({ path }) => path === selected);
  // A brief server error, as during an election, must not discard a draft or a log.
  const lastKnown = useRef(value);
  if (status < 500) lastKnown.current = value;
  const workload = lastKnown.current;
  if (!workload) return {};
  const owner = workload.details?.Owner;
  const namespace = owner?.FrontEnd === "kubernetes" ? owner.Namespace : "";
  return {
    bar: (
      <NamespaceContext.Provider value={namespace}>
        <TabBar name={name} selected={tab?.path ?? "instances"} />
      </NamespaceContext.Provider>
    ),
    content: tab && (
      <NamespaceContext.Provider value={namespace}>
        <tab.Content workload={workload} />
      </NamespaceContext.Provider>
    ),
  };
}

function TabBar({ name, selected }: { readonly name: string; readonly selected: string }) {
  const hasTerminal = useCanWrite() !== false || selected === "terminal";
  const links = [{ path: "instances", label: "summaryTab" } as const, ...TABS]
    .filter(({ path }) => hasTerminal || path !== "terminal")
    .map(({ path, label }) => [`services/${name}/${path}`, t(label)] as const);
  return <Tabs of={links} at={`services/${name}/${selected}`} />;
}

function ServiceConfiguration({ workload }: { readonly workload: Workload }) {
  return <SettingsEditor services={[workload.why.id]} />;
}

/**
 * Lists a service's instances in the catalog, unhealthy ones first. The list is short if
 * `isSecondary` is set, because the page then also lists the same instances as tasks.
 */
function InstanceList({
  name,
  isSecondary = false,
}: {
  readonly name: string;
  readonly isSecondary?: boolean;
}) {
  const [filter] = useQueryParam("filter");
  const limit = String(isSecondary ? MAX_SHOWN_SECONDARY : MAX_SHOWN);
  const live = useList<InstanceRow>("instances", { under: name, search: filter, limit });
  const total = live.value?.Total;
  const hasFilter = !isSecondary || filter !== "" || (total ?? 0) > MAX_SHOWN_SECONDARY;
  return (
    <Section
      title={t("instanceHealth")}
      count={total}
      controls={hasFilter && <FilterInput placeholder={t("filterInstances")} />}
    >
      <LoadingBoundary live={live}>
        {({ Total, Found, Rows: rows }) => (
          <>
            {Found === 0 ? (
              <p class="empty">{t(Total === 0 ? "noInstances" : "nothingFound")}</p>
            ) : (
              <Rows
                format={getInstanceFormat(name)}
                label={t("instancesOf", { name })}
                rows={rows}
              />
            )}
            {Found > rows.length ? (
              <p class="empty">{t("moreNotShown", { n: Found - rows.length })}</p>
            ) : null}
          </>
        )}
      </LoadingBoundary>
    </Section>
  );
}

function getInstanceFormat(service: string): RowFormat<InstanceRow> {
  return {
    keyOf: ({ Node, ID }) => `${Node} ${ID}`,
    hrefOf: ({ Node, ID }) =>
      buildHref("services", service, "instances", Node, ID, "health-checks"),
    columns: [
      { head: "state", kind: "status", cell: ({ Status }) => <StatusBadge status={Status} /> },
      { head: "name", kind: "name", cell: ({ ID, Task = ID }) => Task },
      { head: "reason", kind: "more", cell: ({ Reason, Tags }) => Reason || formatTags(Tags) },
      { head: "node", kind: "text", cell: ({ Node }) => Node },
      { head: "address", kind: "count", cell: ({ Address }) => Address },
    ],
  };
}
