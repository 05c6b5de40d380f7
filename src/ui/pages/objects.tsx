import type { EngineService } from "../../model/workload/index.ts";
import { LoadingBoundary, PageTitle } from "../components.tsx";
import { useLiveQuery } from "../live.ts";
import { buildHref } from "../router.ts";
import { t } from "../text.ts";

const STACK = "com.docker.stack.namespace";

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
