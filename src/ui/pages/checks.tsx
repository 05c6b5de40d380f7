import { StatusBadge } from "../components.tsx";
import { getWorstStatus, type HealthCheck, sortUnhealthyFirst } from "../rules.ts";
import { t } from "../text.ts";

/**
 * Maximum number of checks shown. They are sorted worst first, so the least important are omitted.
 */
const MAX_SHOWN = 50;

/** Lists health checks with their output, worst first. */
export function HealthCheckList({ checks }: { readonly checks: readonly HealthCheck[] }) {
  const sorted = sortUnhealthyFirst(
    checks,
    (check) => getWorstStatus([check]),
    ({ Name }) => Name,
  );
  return (
    <section>
      <h2>{t("checks")}</h2>
      {sorted.slice(0, MAX_SHOWN).map((check) => (
        <article key={check.CheckID} class="card">
          <h3>
            <StatusBadge status={getWorstStatus([check])} /> {check.Name}
          </h3>
          <p>
            {t(check.ServiceID === "" ? "ofTheNode" : "ofTheService")}
            {check.ServiceName === "" ? "" : ` (${check.ServiceName})`}
            {check.Notes === "" ? "" : `: ${check.Notes}`}
          </p>
          {check.Output.trim() === "" ? null : <pre>{check.Output}</pre>}
        </article>
      ))}
      {checks.length > MAX_SHOWN ? (
        <p class="empty">{t("moreNotShown", { n: checks.length - MAX_SHOWN })}</p>
      ) : null}
      {checks.length === 0 ? <p class="empty">{t("noChecks")}</p> : null}
    </section>
  );
}
