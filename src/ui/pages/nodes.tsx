import type { EngineNode, NodeCondition, NodeSpec } from "../../model/workload/index.ts";
import { sendJson, useMutation } from "../api.ts";
import {
  Breadcrumbs,
  ErrorMessage,
  LoadingBoundary,
  PageTitle,
  PropertyList,
  StatusBadge,
} from "../components.tsx";
import { ConditionBadge } from "../condition.tsx";
import { useLiveQuery } from "../live.ts";
import { buildHref } from "../router.ts";
import { type CatalogNode, getWorstStatus, type HealthStatus } from "../rules.ts";
import { type MessageKey, t } from "../text.ts";
import { UsageCharts } from "../usage/charts.tsx";
import { VirtualListPage } from "../virtual-list.tsx";
import { HealthCheckList } from "./checks.tsx";
import { describeSession, type Session } from "./lock-holder.tsx";
import { useOverview } from "./overview/data.ts";

interface NodeRow {
  readonly Name: string;
  readonly Status: HealthStatus;
  readonly Condition?: NodeCondition;
  readonly Reason: string;
  readonly Address: string;
  readonly Services: number;
  readonly UnhealthyServices: number;
  readonly Leader: boolean;
}
type Availability = NodeSpec["Availability"];
const AVAILABILITY = {
  active: "takesTasks",
  pause: "takesNoNewTasks",
  drain: "takesNoTasks",
} as const satisfies Record<Availability, MessageKey>;

const MAX_SHOWN = 200;

export function NodesPage() {
  return (
    <VirtualListPage<NodeRow>
      path="v1/internal/ui/list/nodes"
      title={t("nodes")}
      filterPlaceholder={t("filterNodes")}
      states={{}}
      keyOf={({ Name }) => Name}
      empty={t("noneYet")}
      row={({
        Name,
        Status,
        Condition = "ready",
        Reason,
        Address,
        Services,
        UnhealthyServices,
        Leader,
      }) => (
        <a class="row" href={buildHref("nodes", Name, "health-checks")}>
          {Condition === "ready" ? (
            <StatusBadge status={Status} />
          ) : (
            <ConditionBadge condition={Condition} />
          )}
          <b>
            {Name} {Leader ? <small>★ {t("leader")}</small> : null}
          </b>
          <span class="more">{Reason || Address}</span>
          <span class="count">
            {t("servicesCount", { n: Services })}
            {UnhealthyServices === 0 ? "" : `, ${t("unhealthyCount", { n: UnhealthyServices })}`}
          </span>
        </a>
      )}
    />
  );
}

/**
 * Returns the worst status of a service's checks. If `serviceId` is empty, uses the node's own
 * checks.
 */
function getStatusOf({ Checks }: CatalogNode, serviceId: string): HealthStatus {
  return getWorstStatus((Checks ?? []).filter(({ ServiceID }) => ServiceID === serviceId));
}

export function NodePage({ name }: { readonly name: string }) {
  const path = encodeURIComponent(name);
  const filters = encodeURIComponent(JSON.stringify({ name: [name] }));
  // Requests for swarm nodes or usage would activate workloads in a cluster that serves only the
  // store.
  const overview = useOverview().value;
  const isOrchestrated = overview?.Orchestrated === true;
  const condition = overview?.Nodes.find(({ Name }) => Name === name)?.Condition ?? "ready";
  const live = useLiveQuery(
    [
      `v1/internal/ui/node/${path}`,
      `v1/session/node/${path}`,
      ...(isOrchestrated ? [`v1/engine/nodes?filters=${filters}`] : []),
    ],
    ([node, sessions, engineNodes]) => ({
      node: node as CatalogNode,
      sessions: (sessions as readonly Session[] | undefined) ?? [],
      engineNode: (engineNodes as readonly EngineNode[] | undefined)?.find(
        ({ Description }) => Description?.Hostname === name,
      ),
    }),
  );
  return (
    <>
      <Breadcrumbs of={[[t("nodes"), buildHref("nodes")]]} />
      <PageTitle>{name}</PageTitle>
      <LoadingBoundary live={live}>
        {({ node, sessions, engineNode }) => (
          <>
            <PropertyList
              of={[
                [
                  t("state"),
                  condition === "ready" ? (
                    <StatusBadge key="state" status={getStatusOf(node, "")} />
                  ) : (
                    <ConditionBadge key="state" condition={condition} />
                  ),
                ],
                [t("address"), node.Address],
                ["ID", node.ID],
                ...Object.entries(node.Meta ?? {}).filter(([, value]) => value !== ""),
              ]}
            />
            {isOrchestrated ? <UsageCharts kind="node" name={name} /> : null}
            {engineNode === undefined ? null : (
              <Tasks node={engineNode} isDown={condition === "down"} />
            )}
            <h2>{t("services")}</h2>
            {(node.Services ?? []).length === 0 ? <p class="empty">{t("noneYet")}</p> : null}
            <ul class="plain unmarked">
              {(node.Services ?? []).slice(0, MAX_SHOWN).map(({ ID, Service, Port }) => (
                <li key={ID}>
                  {condition === "down" ? (
                    <ConditionBadge condition="unreachable" />
                  ) : (
                    <StatusBadge status={getStatusOf(node, ID)} />
                  )}{" "}
                  <a href={buildHref("services", Service, "instances", name, ID, "health-checks")}>
                    {Service}
                  </a>{" "}
                  {[Service === ID ? "" : ID, Port === 0 ? "" : t("port", { port: String(Port) })]
                    .filter(Boolean)
                    .join(", ")}
                </li>
              ))}
            </ul>
            {(node.Services ?? []).length > MAX_SHOWN ? (
              <p class="empty">
                {t("moreNotShown", { n: (node.Services ?? []).length - MAX_SHOWN })}
              </p>
            ) : null}
            <HealthCheckList checks={node.Checks ?? []} />
            <Sessions sessions={sessions} />
          </>
        )}
      </LoadingBoundary>
    </>
  );
}

/** Shows and changes the node's availability for tasks. */
function Tasks({
  node: { ID, Version, Spec },
  isDown,
}: {
  readonly node: EngineNode;
  readonly isDown: boolean;
}) {
  const [run, error] = useMutation();
  const set = (Availability: Availability): void =>
    run(async () => {
      if (Availability === "drain" && !confirm(t("drainReally"))) return undefined;
      await sendJson("POST", `v1/engine/nodes/${ID}/update?version=${Version.Index}`, {
        ...Spec,
        Availability,
      });
      return undefined;
    });
  return (
    <section>
      <h2>{t("tasks")}</h2>
      <p>{t(isDown ? "nodeIsDown" : AVAILABILITY[Spec.Availability])}</p>
      <p class="line">
        {Spec.Availability === "active" ? null : (
          <button type="button" onClick={() => set("active")}>
            {t("activate")}
          </button>
        )}
        {Spec.Availability === "active" ? (
          <button type="button" onClick={() => set("pause")}>
            {t("pauseNode")}
          </button>
        ) : null}
        {Spec.Availability === "drain" ? null : (
          <button type="button" onClick={() => set("drain")}>
            {t("drain")}
          </button>
        )}
      </p>
      <ErrorMessage text={error} />
    </section>
  );
}

function Sessions({ sessions }: { readonly sessions: readonly Session[] }) {
  const [run, error] = useMutation();
  const end = (session: Session): void =>
    run(async () => {
      if (confirm(t("endSessionReally", { name: describeSession(session) })))
        await sendJson("PUT", `v1/session/destroy/${session.ID}`);
      return undefined;
    });
  return (
    <section>
      <h2>{t("sessions")}</h2>
      {sessions.length === 0 ? <p class="empty">{t("noSessions")}</p> : null}
      <ul class="plain">
        {sessions.map((session) => (
          <li key={session.ID}>
            <span title={session.ID}>{describeSession(session)}</span>
            {session.TTL === "" ? "" : `, TTL ${session.TTL}`}, {session.Behavior}{" "}
            <button type="button" onClick={() => end(session)}>
              {t("endSession")}
            </button>
          </li>
        ))}
      </ul>
      <ErrorMessage text={error} />
    </section>
  );
}
