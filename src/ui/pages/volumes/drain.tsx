import { useState } from "preact/hooks";
import type { EngineNode, StartedTransfers } from "../../../model/workload/index.ts";
import { sendJson } from "../../api.ts";
import { ActionButton } from "../../dialog.tsx";
import { useList } from "../../list.tsx";
import { t } from "../../text.ts";
import { Checkbox, MAX_ROWS } from "../resources/parts.tsx";
import type { VolumeListRow } from "./list.tsx";
import { OutcomeMessages } from "./outcome.tsx";
import { TransferProgress } from "./transfers.tsx";

/** Maximum number of progress bars in the dialog, because each one polls the agent. */
const MAX_SHOWN_VOLUMES = 8;

/** Offers to drain a node with or without its volumes, and follows their moves. */
export function DrainAction({ node }: { readonly node: EngineNode }) {
  const { ID, Version, Spec, Description } = node;
  const name = Description?.Hostname ?? ID;
  const [started, setStarted] = useState<StartedTransfers>();
  const drain = async (getField: (name: string) => string): Promise<void> => {
    setStarted(undefined);
    if (getField("volumes") !== "")
      return setStarted(await sendJson<StartedTransfers>("POST", `v1/volume/drain/${ID}`));
    const spec = { ...Spec, Availability: "drain" };
    await sendJson("POST", `v1/engine/nodes/${ID}/update?version=${Version.Index}`, spec);
  };
  return (
    <>
      {Spec.Availability === "drain" ? null : (
        <ActionButton label={t("drain")} title={t("drainTitle", { name })} onSubmit={drain}>
          <p>{t("drainEffect")}</p>
          <VolumeChoice node={name} />
        </ActionButton>
      )}
      <OutcomeMessages outcome={started} />
      {started?.transfers.slice(0, MAX_SHOWN_VOLUMES).map(({ volumeId }) => (
        <TransferProgress key={volumeId} volumeId={volumeId} />
      ))}
    </>
  );
}

function VolumeChoice({ node }: { readonly node: string }) {
  const rows = useList<VolumeListRow>("volumes", { node, limit: MAX_ROWS }).value?.Rows ?? [];
  const volumes = rows.filter(({ state }) => ["in-use", "unused", "held"].includes(state));
  if (volumes.length === 0) return null;
  const names = volumes.slice(0, MAX_SHOWN_VOLUMES).map(({ name }) => name);
  if (volumes.length > names.length) names.push(`+${volumes.length - names.length}`);
  return (
    <>
      <Checkbox name="volumes" label={t("drainWithVolumes", { names: names.join(", ") })} />
      <small>{t("drainVolumesHint")}</small>
    </>
  );
}
