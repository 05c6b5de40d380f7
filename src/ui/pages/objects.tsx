import type {
  EngineNetwork,
  EngineSecretOrConfig,
  EngineService,
} from "../../model/workload/index.ts";
import { FilterInput, LoadingBoundary, PageTitle, Table } from "../components.tsx";
import { useLiveQuery } from "../live.ts";
import { buildHref, useQueryParam } from "../router.ts";
import { matchesFilter } from "../rules.ts";
import { formatTime, t } from "../text.ts";

const STACK = "com.docker.stack.namespace";

export function NetworksPage() {
  const live = useLiveQuery(
    ["v1/engine/networks"],
    ([networks]) => networks as readonly EngineNetwork[],
  );
  return (
    <Objects
      at="networks"
      title={t("networks")}
      live={live}
      heads={[t("name"), t("driver"), t("subnet"), t("stack")]}
      nameOf={({ Name }) => Name}
    >
      {({ Name, Driver, Labels, IPAM }) => [
        Name,
        Driver,
        (IPAM?.Config ?? []).map(({ Subnet }) => Subnet).join(", "),
        Labels?.[STACK] ?? "",
      ]}
    </Objects>
  );
}

/** Lists secrets or configs. Their contents are never shown. */
export function SecretsOrConfigsPage({ kind }: { readonly kind: "secrets" | "configs" }) {
  const live = useLiveQuery(
    [`v1/engine/${kind}`],
    ([files]) => files as readonly EngineSecretOrConfig[],
  );
  return (
    <Objects
      at={kind}
      title={t(kind)}
      live={live}
      heads={[t("name"), t("createdAt"), t("stack")]}
      nameOf={({ Spec }) => Spec.Name}
    >
      {({ Spec, CreatedAt }) => [
        Spec.Name,
        formatTime(Date.parse(CreatedAt)),
        Spec.Labels?.[STACK] ?? "",
      ]}
    </Objects>
  );
}

interface ObjectsProps<T> {
  readonly at: string;
  readonly title: string;
  readonly live: ReturnType<typeof useLiveQuery<readonly T[]>>;
  readonly heads: readonly string[];
  readonly nameOf: (item: T) => string;
  readonly children: (item: T) => readonly string[];
}

function Objects<T>({ title, live, heads, nameOf, children }: ObjectsProps<T>) {
  const [filter] = useQueryParam("filter");
  return (
    <>
      <PageTitle count={live.value?.length}>{title}</PageTitle>
      <LoadingBoundary live={live}>
        {(items) =>
          items.length === 0 ? (
            <p class="empty">{t("noneYet")}</p>
          ) : (
            <>
              <FilterInput placeholder={t("filterByName")} />
              <Table label={title} heads={heads}>
                {items
                  .filter((item) => matchesFilter(filter, [nameOf(item)]))
                  .toSorted((a, b) => nameOf(a).localeCompare(nameOf(b)))
                  .map((item) => (
                    <tr key={nameOf(item)}>
                      {children(item).map((cell, column) => (
                        <td key={heads[column]}>{cell}</td>
                      ))}
                    </tr>
                  ))}
              </Table>
            </>
          )
        }
      </LoadingBoundary>
    </>
  );
}

/** Lists stacks, which are groups of services deployed together. */
export function StacksPage() {
  const live = useLiveQuery(["v1/engine/services"], ([services]) => {
    const deployed = (services as readonly EngineService[]).filter(
      ({ Spec }) => Spec.Labels?.[STACK] !== undefined,
    );
    return [...Map.groupBy(deployed, ({ Spec }) => Spec.Labels?.[STACK] ?? "")].toSorted(
      ([a], [b]) => a.localeCompare(b),
    );
  });
  return (
    <>
      <PageTitle count={live.value?.length}>{t("stacks")}</PageTitle>
      <LoadingBoundary live={live}>
        {(stacks) => (
          <>
            {stacks.length === 0 ? (
              <div class="empty">
                <p>{t("noStacks")}</p>
                <pre>docker stack deploy -c compose.yaml shop</pre>
              </div>
            ) : null}
            <p>
              <a href={buildHref("compose")}>{t("deployCompose")}</a>
            </p>
            {stacks.map(([name, services]) => (
              <article key={name} class="card">
                <h3>{name}</h3>
                <ul class="plain">
                  {services.map(({ ID, Spec }) => (
                    <li key={ID}>
                      <a href={buildHref("tasks", Spec.Name)}>{Spec.Name}</a>
                    </li>
                  ))}
                </ul>
              </article>
            ))}
          </>
        )}
      </LoadingBoundary>
    </>
  );
}
