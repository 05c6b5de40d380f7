import type { ApplicationService } from "../../../model/workload/index.ts";
import { Section, Table } from "../../components.tsx";
import { ConditionBadge } from "../../condition.tsx";
import { buildHref } from "../../router.ts";
import { t } from "../../text.ts";

const MAX_ROWS = 200;

/** Lists the services of an application by their Kubernetes objects, running ones last. */
export function WorkloadTable({ services }: { readonly services: readonly ApplicationService[] }) {
  if (services.length === 0) return null;
  const getRank = ({ Condition }: ApplicationService): number => Number(Condition === "running");
  const shown = services.toSorted((a, b) => getRank(a) - getRank(b)).slice(0, MAX_ROWS);
  return (
    <Section title={t("services")} count={services.length}>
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
      {services.length > MAX_ROWS ? (
        <p class="empty">{t("moreNotShown", { n: services.length - MAX_ROWS })}</p>
      ) : null}
    </Section>
  );
}
