import type { ClusterProblem } from "../../../model/index.ts";
import type { ApplicationDetails, ApplicationService } from "../../../model/workload/index.ts";
import {
  Breadcrumbs,
  LoadingBoundary,
  PageTitle,
  Section,
  Table,
  Tabs,
} from "../../components.tsx";
import { ConditionBadge } from "../../condition.tsx";
import { CutList } from "../../cut-list.tsx";
import { ListSection } from "../../list.tsx";
import { useLiveQuery } from "../../live.ts";
import { LogViewer } from "../../logs/viewer.tsx";
import { IfWritable, NamespaceContext } from "../../permissions.tsx";
import { ReplicaCount } from "../../replica-count.tsx";
import { buildHref } from "../../router.ts";
import { SettingsEditor } from "../../settings/editor.tsx";
import { useIsTenant } from "../../site.ts";
import { t } from "../../text.ts";
import { useOverview } from "../overview/data.ts";
import { ProblemList } from "../overview/problems.tsx";
import { RolloutList } from "../overview/rollouts.tsx";
import { RouteTable } from "../service/details.tsx";
import { SERVICE_LIST } from "../services.tsx";
import { ApplicationActions } from "./actions.tsx";
import { buildApplicationPath, describeApplicationKind, parseApplicationId } from "./identity.ts";
import { ApplicationBadge } from "./list.tsx";
import { ObjectSection } from "./objects.tsx";

const POLL_INTERVAL_MS = 1_500;
/** Logs and settings take a request for each service, so more services are not merged. */
const MAX_MERGED_SERVICES = 50;

const TABS = [
  { path: "summary", label: "summaryTab", Content: Summary },
  { path: "logs", label: "logs", Content: Logs },
  { path: "configuration", label: "configurationTab", Content: Configuration },
] as const;

const FIRST_SHOWN = 200;

interface TabProps {
  readonly application: ApplicationDetails;
}

/** The page of an application. `segments` are those of its ID, optionally followed by a tab. */
export function ApplicationPage({ segments }: { readonly segments: readonly string[] }) {
  const hasTab = segments.length > (segments[0] === "helm" ? 3 : 2);
  const id = (hasTab ? segments.slice(0, -1) : segments).join("/");
  const tab = TABS.find(({ path }) => hasTab && path === segments.at(-1)) ?? TABS[0];
  const live = useLiveQuery(
    [buildApplicationPath(id)],
    ([details]) => details as ApplicationDetails,
    POLL_INTERVAL_MS,
  );
  const isTenant = useIsTenant();
  return (
    <NamespaceContext.Provider value={parseApplicationId(id).namespace}>
      <Breadcrumbs of={[[t("applications"), buildHref("applications")]]} />
      <PageTitle actions={live.value && <ApplicationActions application={live.value} />}>
        {parseApplicationId(id).name || id}
      </PageTitle>
      <LoadingBoundary live={live}>
        {(application) => (
          <>
            <p class="subtitle status">
              <ApplicationBadge application={application} />
              <span>{describeApplicationKind(id)}</span>
              <ReplicaCount running={application.Running} desired={application.Desired} />
            </p>
            {isTenant ? (
              <TenantSummary application={application} />
            ) : (
              <>
                <Tabs
                  of={TABS.map(({ path, label }) => [`applications/${id}/${path}`, t(label)])}
                  at={`applications/${id}/${tab.path}`}
                />
                <tab.Content application={application} />
              </>
            )}
          </>
        )}
      </LoadingBoundary>
    </NamespaceContext.Provider>
  );
}

function Summary({ application }: TabProps) {
  return (
    <>
      <ProblemsAndRollouts application={application} />
      <ListSection
        list={SERVICE_LIST}
        query={{ application: application.ID }}
        title={t("services")}
        href={buildHref("services")}
      />
      <RouteTable routes={application.Routes} />
      <ObjectSection id={application.ID} />
    </>
  );
}

/** Shows an application without the list of services, which needs the `operator` rule. */
function TenantSummary({ application }: TabProps) {
  return (
    <>
      <ProblemsAndRollouts application={application} />
      <WorkloadTable services={application.Services} />
      <RouteTable routes={application.Routes} />
      <ObjectSection id={application.ID} />
    </>
  );
}

/** Shows the part of the cluster's overview that concerns an application. */
function ProblemsAndRollouts({ application: { ID, Services, ProblemIDs = [] } }: TabProps) {
  const cluster = useOverview().value;
  if (cluster === undefined) return null;
  const { kind, namespace } = parseApplicationId(ID);
  const names = new Set(Services.map(({ Name }) => Name));
  const isOwn = ({ Service, Resource = "" }: ClusterProblem): boolean =>
    names.has(Service) || (kind === "namespace" && Resource.includes(` ${namespace}/`));
  const Problems = cluster.Problems.map((problem) => ({
    ...problem,
    Effects: problem.Effects?.filter(isOwn) ?? [],
  })).filter(
    (problem) => isOwn(problem) || ProblemIDs.includes(problem.ID) || problem.Effects.length > 0,
  );
  const Rollouts = cluster.Rollouts.filter(({ Service }) => names.has(Service));
  const Totals = { ...cluster.Totals, Problems: Problems.length, Rollouts: Rollouts.length };
  const overview = { ...cluster, Problems, Rollouts, Totals };
  return (
    <>
      {Problems.length > 0 ? <ProblemList overview={overview} /> : null}
      {Rollouts.length > 0 ? <RolloutList overview={overview} /> : null}
    </>
  );
}

function Logs({ application: { ID, Services } }: TabProps) {
  return (
    explainUnmergeable(Services.length) ?? (
      <LogViewer name={parseApplicationId(ID).name} services={Services.map(({ Name }) => Name)} />
    )
  );
}

function Configuration({ application: { ID, Services } }: TabProps) {
  const { kind, name, namespace } = parseApplicationId(ID);
  return (
    explainUnmergeable(Services.length) ?? (
      <SettingsEditor services={Services.map(({ Name }) => Name)}>
        {kind === "compose" ? (
          <IfWritable>
            <a class="button" href={`${buildHref("compose")}?${new URLSearchParams({ name })}`}>
              {t("deployNewFile")}
            </a>
          </IfWritable>
        ) : null}
        {namespace === "" ? null : (
          <a href={`${buildHref("kubernetes")}?${new URLSearchParams({ namespace })}`}>
            {t("browseAsYaml")}
          </a>
        )}
      </SettingsEditor>
    )
  );
}

/** Returns a notice if there are no services to show together, or too many. */
function explainUnmergeable(count: number) {
  if (count > 0 && count <= MAX_MERGED_SERVICES) return undefined;
  return <p class="empty">{t(count === 0 ? "applicationEmpty" : "tooManyServices")}</p>;
}

/** Lists the services of an application by their Kubernetes objects, running ones last. */
function WorkloadTable({ services }: { readonly services: readonly ApplicationService[] }) {
  if (services.length === 0) return null;
  const getRank = ({ Condition }: ApplicationService): number => Number(Condition === "running");
  const ranked = services.toSorted((a, b) => getRank(a) - getRank(b));
  return (
    <Section title={t("services")} count={services.length}>
      <CutList rows={ranked} limit={FIRST_SHOWN}>
        {(shown) => (
          <Table label={t("services")} heads={[t("name"), t("kind"), t("state")]}>
            {shown.map(({ ID, Condition, Owner: { Kind, Namespace, Name } }) => (
              <tr key={ID}>
                <th scope="row">
                  <a href={buildHref("kubernetes", Kind, Namespace, Name)}>{Name}</a>
                </th>
                <td>{Kind}</td>
                <td>
                  <ConditionBadge condition={Condition} />
                </td>
              </tr>
            ))}
          </Table>
        )}
      </CutList>
    </Section>
  );
}
