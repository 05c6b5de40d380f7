import { useState } from "preact/hooks";
import type { EngineNode, NodeSpec, StartedTransfers } from "../../../model/workload/index.ts";
import type { GetField } from "../../changes/action.tsx";
import { sendChange } from "../../changes/send.ts";
import { ActionButton } from "../../dialog.tsx";
import { useList } from "../../list.tsx";
import { t } from "../../text.ts";
import { Checkbox, MAX_ROWS } from "../resources/parts.tsx";
import type { VolumeListRow } from "./list.tsx";
import { OutcomeMessages } from "./outcome.tsx";
import { TransferProgress } from "./transfers.tsx";

/** Maximum number of progress bars in the dialog, because each one polls the agent. */
const MAX_SHOWN_VOLUMES = 8;

/** Changes a node's availability, unless its spec is no longer the one that the page shows. */
export async function setAvailability(
  { ID, Version, Spec }: EngineNode,
  Availability: NodeSpec["Availability"],
): Promise<void> {
  await sendChange("node-availability", `${ID}/update?version=${Version.Index}`, {
    ...Spec,
    Availability,
  });
}

/** Offers to drain a node with or without its volumes, and follows their moves. */
export function DrainAction({ node }: { readonly node: EngineNode }) {
  const { ID, Spec, Description } = node;
  const name = Description?.Hostname ?? ID;
  const [started, setStarted] = useState<StartedTransfers>();
  const drain = async (getField: GetField): Promise<void> => {
    setStarted(undefined);
    if (getField("volumes") === "") return setAvailability(node, "drain");
    setStarted((await sendChange<StartedTransfers>("node-drain-volumes", ID)).value);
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
