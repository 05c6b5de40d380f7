import { StatusBadge } from "../components.tsx";
import { buildHref } from "../router.ts";
import { VirtualListPage } from "../rows.tsx";
import type { HealthStatus } from "../rules.ts";
import { t } from "../text.ts";

interface ServiceRow {
  readonly Name: string;
  readonly Status: HealthStatus;
  readonly Reason: string;
  readonly Tags: readonly string[];
  readonly Instances: number;
  readonly Sick: number;
}

/** Lists all services, unhealthy ones first, each with the reason for its status. */
export function ServicesPage() {
  return (
    <VirtualListPage<ServiceRow>
      path="v1/internal/ui/list/services"
      title={t("services")}
      about={t("filterServices")}
      states={{}}
      keyOf={({ Name }) => Name}
      empty={
        <>
          <p>{t("noServices")}</p>
          <pre>curl -X PUT …/v1/agent/service/register -d '{'{"Name": "web", "Port": 80}'}'</pre>
        </>
      }
      row={({ Name, Status, Reason, Tags, Instances, Sick }) => (
        <a class="row" href={buildHref("services", Name, "instances")}>
          <StatusBadge status={Status} />
          <b>{Name}</b>
          <span class="more">{Reason === "" ? Tags.join(", ") : Reason}</span>
          <span class="count">
            {Sick > 0 && Instances > 1
              ? t("sickOf", { sick: Sick, n: Instances })
              : t("instances", { n: Instances })}
          </span>
        </a>
      )}
    />
  );
}
