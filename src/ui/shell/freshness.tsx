// Says how current the page is. No page has a notice of its own for that.
import { useContext, useEffect, useState } from "preact/hooks";
import { getErrorMessage } from "../api.ts";
import { getStatus, isTransient, LeaderlessContext, staleData } from "../live.ts";
import { useOverview } from "../pages/overview/data.ts";
import { buildHref } from "../router.ts";
import { SiteContext } from "../site.ts";
import { useStore } from "../store.ts";
import { formatElapsed, formatTime, t } from "../text.ts";

/** Returns the reason that the page's data is not current, or `undefined` if it is. */
export function useOutage(): string | undefined {
  const site = useContext(SiteContext);
  const isLeaderless = useContext(LeaderlessContext);
  const [stale] = useStore(staleData).values();
  if (site.error !== "" && isTransient(site.status)) return describe(site.status, site.error);
  if (isLeaderless) return t("outageNoLeader");
  return stale && describe(getStatus(stale.error), getErrorMessage(stale.error));
}

function describe(status: number, reason: string): string {
  return status === 0 ? t("notReached") : t("outageNotRefreshed", { reason });
}

export function FreshnessBanner() {
  const outage = useOutage();
  const isLeaderless = useContext(LeaderlessContext);
  if (outage === undefined) return null;
  return (
    <section class="notice freshness" aria-label={t("outOfDate")}>
      <b role="status">{outage}</b> {isLeaderless ? <LeaderlessAge /> : <DataAge />}
    </section>
  );
}

/** Without a leader, reads still succeed, but their data is as old as the outage. */
function LeaderlessAge() {
  const overview = useOverview().value;
  const problem = overview?.Problems.find(({ Code }) => Code === "no-leader");
  // The clocks of the browser and the server may differ, so only the duration is used.
  const [lostAt, setLostAt] = useState<number>();
  useEffect(() => {
    if (overview && problem) setLostAt(Date.now() - (overview.Now - problem.Since));
  }, [overview?.Now]);
  return (
    <>
      <DataAge lostAt={lostAt} mayBeOlder={problem?.MayBeOlder === true} />{" "}
      <a href={buildHref("overview")}>{t("outageRemedies")}</a>
    </>
  );
}

interface DataAgeProps {
  /** The time at which the cluster lost its leader. */
  readonly lostAt?: number | undefined;
  readonly mayBeOlder?: boolean;
}

function DataAge({ lostAt = Number.POSITIVE_INFINITY, mayBeOlder = false }: DataAgeProps) {
  const [now, setNow] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1_000);
    return () => clearInterval(timer);
  }, []);
  const since = Math.min(lostAt, ...[...useStore(staleData).values()].map((each) => each.since));
  if (!Number.isFinite(since)) return null;
  const values = { time: formatTime(since), age: formatElapsed(now - since) };
  return <span>{t(mayBeOlder ? "dataIsAtLeastFrom" : "dataIsFrom", values)}</span>;
}

/** The sidebar's mark of whether the data is live. */
export function FreshnessIndicator() {
  const isStale = useOutage() !== undefined;
  const { value, error } = useContext(SiteContext);
  const hasAnswered = value !== undefined || error !== "";
  return (
    <span class={`age ${isStale ? "old" : ""}`}>
      {hasAnswered ? t(isStale ? "outOfDate" : "live") : ""}
    </span>
  );
}
