import {
  Breadcrumbs,
  FilterInput,
  LoadingBoundary,
  PageTitle,
  PropertyList,
  StatusBadge,
} from "../components.tsx";
import { useLiveQuery } from "../live.ts";
import { buildHref, useQueryParam } from "../router.ts";
import {
  getFailureReason,
  getWorstStatus,
  matchesFilter,
  type ServiceInstance,
  sortUnhealthyFirst,
} from "../rules.ts";
import { t } from "../text.ts";
import { HealthCheckList } from "./checks.tsx";
import { EventHistory } from "./events.tsx";

const formatInstanceAddress = ({ Node, Service }: ServiceInstance): string => {
  const host = Service.Address || Node.Address;
  return Service.Port === 0 ? host : `${host.includes(":") ? `[${host}]` : host}:${Service.Port}`;
};

/** Maximum number of instances shown. The rest can be found with the filter. */
const MAX_SHOWN = 300;

/** Lists a service's instances, unhealthy ones first. */
export function ServicePage({ name }: { readonly name: string }) {
  const [filter] = useQueryParam("filter");
  const live = useLiveQuery([`v1/health/service/${encodeURIComponent(name)}`], ([instances]) =>
    sortUnhealthyFirst(
      instances as readonly ServiceInstance[],
      ({ Checks }) => getWorstStatus(Checks),
      ({ Service }) => Service.ID,
    ),
  );
  return (
    <>
      <Breadcrumbs of={[[t("services"), buildHref("services")]]} />
      <PageTitle count={live.value?.length}>{name}</PageTitle>
      <div class="line">
        <FilterInput about={t("filterInstances")} />
        <a href={buildHref("tasks", name)}>{t("tasksOfService")}</a>
      </div>
      <LoadingBoundary live={live}>
        {(instances) => {
          const found = instances.filter((one) =>
            matchesFilter(filter, [
              one.Service.ID,
              one.Node.Node,
              formatInstanceAddress(one),
              ...(one.Service.Tags ?? []),
            ]),
          );
          return (
            <>
              {found.length === 0 ? (
                <p class="empty">{t(instances.length === 0 ? "noInstances" : "nothingFound")}</p>
              ) : null}
              <ul class="rows" aria-label={t("instancesOf", { name })}>
                {found.slice(0, MAX_SHOWN).map((instance) => (
                  <li key={`${instance.Node.Node} ${instance.Service.ID}`}>
                    <Row name={name} instance={instance} />
                  </li>
                ))}
              </ul>
              {found.length > MAX_SHOWN ? (
                <p class="empty">{t("moreNotShown", { n: found.length - MAX_SHOWN })}</p>
              ) : null}
            </>
          );
        }}
      </LoadingBoundary>
    </>
  );
}

function Row({ name, instance }: { readonly name: string; readonly instance: ServiceInstance }) {
  const { Node, Service, Checks } = instance;
  return (
    <a
      class="row"
      href={buildHref("services", name, "instances", Node.Node, Service.ID, "health-checks")}
    >
      <StatusBadge status={getWorstStatus(Checks)} />
      <b>{Service.ID}</b>
      <span class="more">
        {getFailureReason(Checks) || [Node.Node, ...(Service.Tags ?? [])].join(", ")}
      </span>
      <span class="count">{formatInstanceAddress(instance)}</span>
    </a>
  );
}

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
  const live = useLiveQuery([`v1/health/service/${encodeURIComponent(name)}`], ([instances]) => ({
    instance: (instances as readonly ServiceInstance[]).find(
      ({ Node, Service }) => Node.Node === node && Service.ID === id,
    ),
  }));
  return (
    <>
      <Breadcrumbs
        of={[
          [t("services"), buildHref("services")],
          [name, buildHref("services", name, "instances")],
        ]}
      />
      <PageTitle>{id}</PageTitle>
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
                  [t("tags"), (instance.Service.Tags ?? []).join(", ") || "–"],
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
