import { FilterInput, LoadingBoundary, Section, StatusBadge } from "../../components.tsx";
import { type RowFormat, Rows, useList } from "../../list.tsx";
import { buildHref, useQueryParam } from "../../router.ts";
import { formatTags, type HealthStatus } from "../../rules.ts";
import { t } from "../../text.ts";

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
