import { Breadcrumbs, PageTitle, Section, Tabs } from "../../components.tsx";
import { isTransient } from "../../live.ts";
import { NamespaceContext, useCanWrite } from "../../permissions.tsx";
import { buildHref, useRoute } from "../../router.ts";
import { SettingsEditor } from "../../settings/editor.tsx";
import { explain, t } from "../../text.ts";
import { UsageCharts } from "../../usage/charts.tsx";
import { buildApplicationHref, parseApplicationId } from "../application/identity.ts";
import { ServiceEvents } from "../events.tsx";
import { ServiceInstanceList } from "../instance-list.tsx";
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

/**
 * The page of a service, whether it is only registered in the catalog or run by the orchestrator.
 */
export function ServicePage({ name }: { readonly name: string }) {
  const { value: workload, error, status } = useWorkload(name);
  const tabs = useServiceTabs(name, workload);
  const overview = useOverview(name).value;
  // Until the orchestrator has answered, the page cannot tell which kind of service this is.
  const isUndecided = workload === undefined && isTransient(status);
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
      {isUndecided ? <p class="empty">{error || t("loading")}</p> : null}
      {isUndecided && error === "" ? null : (
        <>
          {overview?.Problems.length ? <ProblemList overview={overview} /> : null}
          {overview?.Rollouts.length ? <RolloutList overview={overview} /> : null}
          {tabs.content ?? (
            <>
              {workload ? (
                <WorkloadSections workload={workload} />
              ) : (
                <ServiceInstanceList name={name} />
              )}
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
      <ServiceInstanceList name={why.name} isSecondary />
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
function useServiceTabs(name: string, workload: Workload | null | undefined) {
  const [, , selected] = useRoute().segments;
  const tab = TABS.find(({ path }) => path === selected);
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
