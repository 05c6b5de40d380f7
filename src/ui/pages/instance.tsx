import {
  Breadcrumbs,
  LoadingBoundary,
  PageTitle,
  PropertyList,
  StatusBadge,
} from "../components.tsx";
import { useLiveQuery } from "../live.ts";
import { buildHref, buildServiceHref } from "../router.ts";
import { formatTags, getInstanceTitle, getWorstStatus, type ServiceInstance } from "../rules.ts";
import { t } from "../text.ts";
import { HealthCheckList } from "./checks.tsx";
import { EventHistory } from "./events.tsx";

const formatInstanceAddress = ({ Node, Service }: ServiceInstance): string => {
  const host = Service.Address || Node.Address;
  return Service.Port === 0 ? host : `${host.includes(":") ? `[${host}]` : host}:${Service.Port}`;
};

/** Page for one service instance, with its health checks and their history. */
export function InstancePage({
  name,
  node,
  id,
}: {
  readonly name: string;
  readonly node: string;
  readonly id: string;
}) {
  const query = new URLSearchParams({ filter: `Node.Node == ${JSON.stringify(node)}` });
  const path = `v1/health/service/${encodeURIComponent(name)}?${query}`;
  const live = useLiveQuery([path], ([instances]) => ({
    instance: (instances as readonly ServiceInstance[]).find(
      ({ Node, Service }) => Node.Node === node && Service.ID === id,
    ),
  }));
  return (
    <>
      <Breadcrumbs
        of={[
          [t("services"), buildHref("services")],
          [name, buildServiceHref(name)],
        ]}
      />
      <PageTitle>{live.value?.instance ? getInstanceTitle(live.value.instance) : id}</PageTitle>
      <LoadingBoundary live={live}>
        {({ instance }) =>
          instance === undefined ? (
            <p class="empty">{t("noSuchThing")}</p>
          ) : (
            <>
              <PropertyList
                of={[
                  [
                    t("state"),
                    <StatusBadge key="state" status={getWorstStatus(instance.Checks)} />,
                  ],
                  [t("address"), formatInstanceAddress(instance)],
                  [
                    t("node"),
                    <a key="node" href={buildHref("nodes", node, "health-checks")}>
                      {node}
                    </a>,
                  ],
                  ["ID", id],
                  [t("tags"), formatTags(instance.Service.Tags) || "–"],
                  ...Object.entries(instance.Service.Meta ?? {}),
                ]}
              />
              <HealthCheckList checks={instance.Checks} />
              <EventHistory
                kind="check"
                version={instance.Checks.map(({ Status }) => Status).join()}
                isWanted={(event) =>
                  event.Node === node && (event.Service === name || event.Service === "")
                }
              />
            </>
          )
        }
      </LoadingBoundary>
    </>
  );
}
