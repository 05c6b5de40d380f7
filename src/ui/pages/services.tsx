import type { Explanation, ProblemCode } from "../../model/index.ts";
import type { ServiceCondition } from "../../model/workload/index.ts";
import { StatusBadge } from "../components.tsx";
import { ConditionBadge } from "../condition.tsx";
import { buildServiceHref } from "../router.ts";
import type { HealthStatus } from "../rules.ts";
import { explain, t } from "../text.ts";
import { VirtualListPage } from "../virtual-list.tsx";
import { useOverview } from "./overview/data.ts";
import { getProblemTitle } from "./overview/problems.tsx";

interface ServiceRow {
  readonly Name: string;
  readonly Status: HealthStatus;
  readonly Reason: string;
  readonly Tags: readonly string[];
  readonly Instances: number;
  readonly Sick: number;
  /** The remaining fields are set only for services that the orchestrator runs. */
  readonly Running?: number;
  readonly Desired?: number | null;
  readonly Condition?: ServiceCondition;
  readonly Explanation?: Explanation;
  readonly Problem?: ProblemCode;
}

/** Lists all services, unhealthy ones first, each with the reason for its status. */
export function ServicesPage() {
  return (
    <VirtualListPage<ServiceRow>
      path="v1/internal/ui/list/services"
      title={t("services")}
      filterPlaceholder={t("filterServices")}
      states={{}}
      keyOf={({ Name }) => Name}
      empty={<NoServices />}
      row={(row) => (
        <a class="row" href={buildServiceHref(row.Name)}>
          {row.Condition ? (
            <ConditionBadge condition={row.Condition} />
          ) : (
            <StatusBadge status={row.Status} />
          )}
          <b>{row.Name}</b>
          <span class="more">{formatReason(row) || row.Tags.join(", ")}</span>
          <span class="count">{formatCount(row)}</span>
        </a>
      )}
    />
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

function formatCount({ Instances, Sick, Running, Desired }: ServiceRow): string {
  if (Running !== undefined && typeof Desired === "number")
    return t("replicasRunning", { running: Running, n: Desired });
  return Sick > 0 && Instances > 1
    ? t("sickOf", { sick: Sick, n: Instances })
    : t("instances", { n: Instances });
}
