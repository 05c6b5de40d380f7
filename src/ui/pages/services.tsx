import type { Explanation, ProblemCode } from "../../model/index.ts";
import type { ServiceCondition } from "../../model/workload/index.ts";
import { ConditionBadge } from "../condition.tsx";
import { type Health, HealthBadge } from "../health.tsx";
import { Icon } from "../icons.tsx";
import { type ListDefinition, ListPage } from "../list.tsx";
import { IfWritable } from "../permissions.tsx";
import { ReplicaCount } from "../replica-count.tsx";
import { buildHref, buildServiceHref, useQueryParam } from "../router.ts";
import { formatTags } from "../rules.ts";
import { explain, t } from "../text.ts";
import { useOverview } from "./overview/data.ts";
import { getProblemTitle } from "./overview/problems.tsx";

interface ServiceRow extends Health {
  readonly Name: string;
  readonly Tags: readonly string[];
  readonly Instances: number;
  readonly Sick: number;
  readonly InMaintenance?: number;
  /** The remaining fields are set only for services that the orchestrator runs. */
  readonly Image?: string;
  readonly Running?: number;
  readonly Desired?: number | null;
  readonly Condition?: ServiceCondition;
  readonly Explanation?: Explanation;
  readonly Problem?: ProblemCode;
}

export const SERVICE_LIST: ListDefinition<ServiceRow> = {
  name: "services",
  states: { none: "otherStates" },
  keyOf: ({ Name }) => Name,
  hrefOf: ({ Name }) => buildServiceHref(Name),
  columns: [
    {
      head: "state",
      kind: "status",
      cell: (row) =>
        row.Condition ? <ConditionBadge condition={row.Condition} /> : <HealthBadge health={row} />,
    },
    { head: "name", kind: "name", cell: ({ Name }) => Name },
    {
      head: "reason",
      kind: "more",
      cell: (row) => formatReason(row) || row.Image || formatTags(row.Tags),
    },
    { head: "instanceHealth", kind: "count", cell: renderCount },
  ],
};

/** Lists the services of the catalog and the orchestrator, unhealthy ones first. */
export function ServicesPage() {
  const [application] = useQueryParam("application");
  return (
    <ListPage
      list={SERVICE_LIST}
      query={{ application }}
      title={t("services")}
      filterPlaceholder={t("filterServices")}
      actions={<DeployLink />}
      empty={<NoServices />}
    />
  );
}

export function DeployLink() {
  return (
    <IfWritable>
      <a class="button main" href={buildHref("compose")}>
        <Icon name="plus" /> {t("composeTab")}
      </a>
    </IfWritable>
  );
}

function NoServices() {
  if (useOverview().value?.Partial === true) return <p>{t("hiddenByAcls")}</p>;
  return (
    <>
      <p>{t("noServices")}</p>
      <pre>curl -X PUT …/v1/agent/service/register -d '{'{"Name": "web", "Port": 80}'}'</pre>
    </>
  );
}

function formatReason({ Problem, Reason, Explanation }: ServiceRow): string {
  if (Problem === undefined) return Reason;
  return [getProblemTitle(Problem), explain(Explanation, Reason)].filter(Boolean).join(": ");
}

function renderCount({ Instances, Sick, InMaintenance = 0, Running, Desired }: ServiceRow) {
  if (Running !== undefined && typeof Desired === "number")
    return <ReplicaCount running={Running} desired={Desired} />;
  if (Instances > 1 && Sick > 0) return t("sickOf", { sick: Sick, n: Instances });
  if (Instances > 1 && InMaintenance > 0)
    return t("inMaintenanceOf", { count: InMaintenance, n: Instances });
  return t("instances", { n: Instances });
}
