import type { ApplicationSummary } from "../../../model/workload/index.ts";
import { StatusBadge } from "../../components.tsx";
import { ConditionBadge } from "../../condition.tsx";
import { type ListDefinition, ListPage } from "../../list.tsx";
import { ReplicaCount } from "../../replica-count.tsx";
import { t } from "../../text.ts";
import { DeployLink } from "../services.tsx";
import { buildApplicationHref, describeApplicationKind, parseApplicationId } from "./identity.ts";

const APPLICATION_LIST: ListDefinition<ApplicationSummary> = {
  name: "applications",
  states: {
    critical: "condition-failing",
    warning: "condition-degraded",
    passing: "condition-running",
    none: "otherStates",
  },
  keyOf: ({ ID }) => ID,
  hrefOf: ({ ID }) => buildApplicationHref(ID),
  columns: [
    { head: "state", kind: "status", cell: (row) => <ApplicationBadge application={row} /> },
    { head: "name", kind: "name", cell: ({ ID }) => parseApplicationId(ID).name },
    { head: "kind", kind: "text", cell: ({ ID }) => describeApplicationKind(ID) },
    { head: "services", kind: "more", cell: formatServices },
    {
      head: "tasks",
      kind: "count",
      cell: ({ Running, Desired }) =>
        Desired > 0 && <ReplicaCount running={Running} desired={Desired} />,
    },
  ],
};

/** Lists the Compose projects, stacks, Helm releases and namespaces, unhealthy ones first. */
export function ApplicationsPage() {
  return (
    <ListPage
      list={APPLICATION_LIST}
      title={t("applications")}
      actions={<DeployLink />}
      empty={
        <>
          <p>{t("noApplications")}</p>
          <pre>kvorum compose up -d</pre>
        </>
      }
    />
  );
}

export function ApplicationBadge({
  application: { Condition },
}: {
  readonly application: ApplicationSummary;
}) {
  if (Condition === null) return <StatusBadge status="none" word={t("applicationEmpty")} />;
  return <ConditionBadge condition={Condition} />;
}

function formatServices({ Examples, ServiceCount }: ApplicationSummary): string {
  const names = Examples.join(", ");
  const others = ServiceCount - Examples.length;
  return others === 0 ? names : t("namesAndOthers", { names, n: others });
}
