import type { ClusterLoad, LoadGroup, LoadRow } from "../../model/index.ts";
import { Section, Table } from "../components.tsx";
import { formatNumber, type MessageKey, t } from "../text.ts";
import { useUsagePolling } from "../usage/data.ts";

const GROUPS: readonly (readonly [LoadGroup, MessageKey])[] = [
  ["Tokens", "busiestTokens"],
  ["Agents", "busiestAgents"],
  ["Prefixes", "busiestPrefixes"],
  ["Services", "busiestServices"],
];

/** Lists the busiest callers, if the token may see them. */
export function LoadPanel() {
  const load = useUsagePolling<ClusterLoad>("v1/operator/kvorum/load").value;
  if (load === undefined) return null;
  return (
    <Section title={t("clusterLoad")}>
      {load.Partial ? <p class="notice">{t("loadIsPartial")}</p> : null}
      {load.Unreported.length > 0 ? (
        <p class="notice">{t("loadUnreported", { names: load.Unreported.join(", ") })}</p>
      ) : null}
      <div class="callers">
        {GROUPS.filter(([group]) => load[group].length > 0).map(([group, title]) => (
          <Table
            key={group}
            label={t(title)}
            heads={[t(title), t("readsPerSecond"), t("writesPerSecond"), t("openWatches")]}
          >
            {load[group].map((row) => (
              <Row key={row.Name} group={group} row={row} />
            ))}
          </Table>
        ))}
      </div>
    </Section>
  );
}

function Row({ group, row }: { readonly group: LoadGroup; readonly row: LoadRow }) {
  return (
    <tr>
      <th scope="row">
        {row.Name || t(group === "Prefixes" ? "topLevelKeys" : "unknownCaller")}{" "}
        <small>{row.Description}</small>
      </th>
      <td>{formatNumber(Math.round(row.Reads * 100) / 100)}</td>
      <td>{formatNumber(Math.round(row.Writes * 100) / 100)}</td>
      <td>{formatNumber(row.Watches)}</td>
    </tr>
  );
}
