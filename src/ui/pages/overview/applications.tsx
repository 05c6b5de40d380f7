import type { ApplicationSummary } from "../../../model/workload/index.ts";
import { Section } from "../../components.tsx";
import { useList } from "../../list.tsx";
import { ReplicaCount } from "../../replica-count.tsx";
import { buildHref } from "../../router.ts";
import { t } from "../../text.ts";
import {
  buildApplicationHref,
  describeApplicationKind,
  parseApplicationId,
} from "../application/identity.ts";
import { ApplicationBadge } from "../application/list.tsx";

const MAX_TILES = 5;

/** Shows the applications that most need attention. */
export function ApplicationTiles() {
  const page = useList<ApplicationSummary>("applications", { limit: String(MAX_TILES) }).value;
  if (!page?.Total) return null;
  const more = page.Total - page.Rows.length;
  return (
    <Section
      title={t("applications")}
      count={page.Total}
      controls={more > 0 && <a href={buildHref("applications")}>{t("showMore", { n: more })}</a>}
    >
      <div class="tiles applications">
        {page.Rows.map((row) => (
          <a key={row.ID} class="tile" href={buildApplicationHref(row.ID)}>
            <span class="status">
              <b>{parseApplicationId(row.ID).name}</b> <ApplicationBadge application={row} />
            </span>
            <small>{describeApplicationKind(row.ID)}</small>
            <ReplicaCount running={row.Running} desired={row.Desired} />
          </a>
        ))}
      </div>
    </Section>
  );
}
