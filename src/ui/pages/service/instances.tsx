import { FilterInput, LoadingBoundary, Section, StatusBadge } from "../../components.tsx";
import { useLiveQuery } from "../../live.ts";
import { buildHref, useQueryParam } from "../../router.ts";
import type { HealthStatus } from "../../rules.ts";
import { t } from "../../text.ts";

interface InstanceRow {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Status: HealthStatus;
  readonly Reason: string;
  readonly Tags: readonly string[];
}
interface InstancePage {
  readonly Total: number;
  readonly Found: number;
  readonly Rows: readonly InstanceRow[];
}

/** Maximum numbers of instances shown. The rest can be found with the filter. */
const MAX_SHOWN = 300;
const MAX_SHOWN_SECONDARY = 5;

/**
 * Lists a service's instances in the catalog, unhealthy ones first. The list is short if
 * `isSecondary` is set, because the page then also lists the same instances as tasks.
 */
export function InstanceList({
  name,
  isSecondary = false,
}: {
  readonly name: string;
  readonly isSecondary?: boolean;
}) {
  const [filter] = useQueryParam("filter");
  const limit = String(isSecondary ? MAX_SHOWN_SECONDARY : MAX_SHOWN);
  const query = new URLSearchParams({ under: name, search: filter, limit });
  const live = useLiveQuery(
    [`v1/internal/ui/list/instances?${query}`],
    ([page]) => page as InstancePage,
  );
  const total = live.value?.Total;
  const hasFilter = !isSecondary || filter !== "" || (total ?? 0) > MAX_SHOWN_SECONDARY;
  return (
    <Section
      title={t("instanceHealth")}
      count={total}
      controls={hasFilter && <FilterInput placeholder={t("filterInstances")} />}
    >
      <LoadingBoundary live={live}>
        {({ Total, Found, Rows }) => (
          <>
            {Found === 0 ? (
              <p class="empty">{t(Total === 0 ? "noInstances" : "nothingFound")}</p>
            ) : null}
            <ul class="rows" aria-label={t("instancesOf", { name })}>
              {Rows.map(({ ID, Node, Address, Status, Reason, Tags }) => (
                <li key={`${Node} ${ID}`}>
                  <a
                    class="row"
                    href={buildHref("services", name, "instances", Node, ID, "health-checks")}
                  >
                    <StatusBadge status={Status} />
                    <b>{ID}</b>
                    <span class="more">
                      {Reason || [Node, ...(isSecondary ? [] : Tags)].join(", ")}
                    </span>
                    <span class="count">{Address}</span>
                  </a>
                </li>
              ))}
            </ul>
            {Found > Rows.length ? (
              <p class="empty">{t("moreNotShown", { n: Found - Rows.length })}</p>
            ) : null}
          </>
        )}
      </LoadingBoundary>
    </Section>
  );
}
