import type { ProblemCode } from "../../model/index.ts";
import { StatusBadge } from "../components.tsx";
import { buildServiceHref } from "../router.ts";
import type { HealthStatus } from "../rules.ts";
import { t } from "../text.ts";
import { VirtualListPage } from "../virtual-list.tsx";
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
      empty={
        <>
          <p>{t("noServices")}</p>
          <pre>curl -X PUT …/v1/agent/service/register -d '{'{"Name": "web", "Port": 80}'}'</pre>
        </>
      }
      row={(row) => (
        <a class="row" href={buildServiceHref(row.Name)}>
          <StatusBadge status={row.Status} word={isStopped(row) ? t("stopped") : undefined} />
          <b>{row.Name}</b>
          <span class="more">{formatReason(row) || row.Tags.join(", ")}</span>
          <span class="count">{formatCount(row)}</span>
        </a>
      )}
    />
  );
}

function isStopped({ Status, Running }: ServiceRow): boolean {
  return Status === "none" && Running === 0;
}

function formatReason({ Problem, Reason }: ServiceRow): string {
  if (Problem === undefined) return Reason;
  return Reason === "" ? getProblemTitle(Problem) : `${getProblemTitle(Problem)}: ${Reason}`;
}

function formatCount({ Instances, Sick, Running, Desired }: ServiceRow): string {
  if (Running !== undefined && typeof Desired === "number")
    return t("replicasRunning", { running: Running, n: Desired });
  return Sick > 0 && Instances > 1
    ? t("sickOf", { sick: Sick, n: Instances })
    : t("instances", { n: Instances });
}
