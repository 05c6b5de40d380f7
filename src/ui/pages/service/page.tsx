import { Breadcrumbs, PageTitle, Section } from "../../components.tsx";
import { NamespaceContext } from "../../permissions.tsx";
import { buildHref } from "../../router.ts";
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
import { InstanceList } from "./instances.tsx";
import { useServiceTabs } from "./tabs.tsx";
import { TaskTables } from "./tasks.tsx";

/** Events are fetched again at this interval, because they have no blocking query of their own. */
const EVENTS_INTERVAL_MS = 3_000;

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
