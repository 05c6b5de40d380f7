import { useEffect, useState } from "preact/hooks";
import type {
  ClusterInventory,
  TransferStatus,
  VolumeDetails,
} from "../../../model/workload/index.ts";
import { RunButton, useAction } from "../../changes/action.tsx";
import { sendChange } from "../../changes/send.ts";
import { ErrorMessage, StatusBadge } from "../../components.tsx";
import { ActionButton } from "../../dialog.tsx";
import { useLiveQuery } from "../../live.ts";
import { IfWritable } from "../../permissions.tsx";
import { t } from "../../text.ts";
import { formatSize } from "./list.tsx";
import { OutcomeMessages } from "./outcome.tsx";

const PROGRESS_INTERVAL_MS = 1_000;

/** A form field that selects one of the nodes that are up. */
export function NodeField({
  except,
  fallback,
}: {
  readonly except: string;
  readonly fallback: string;
}) {
  const live = useLiveQuery(["v1/workload/cluster"], ([cluster]) => cluster as ClusterInventory);
  const nodes = (live.value?.nodes ?? [])
    .filter(({ id, isDown }) => id !== except && !isDown)
    .sort((a, b) => a.hostname.localeCompare(b.hostname));
  return (
    <label>
      {t("volumeTargetNode")}
      <select name="node">
        <option value="">{fallback}</option>
        {nodes.map(({ id, hostname }) => (
          <option key={id} value={id}>
            {hostname}
          </option>
        ))}
      </select>
    </label>
  );
}

export function MoveButton({ volume }: { readonly volume: VolumeDetails }) {
  const { id, name, node, nodeId } = volume;
  return (
    <ActionButton
      label={t("volumeMove")}
      title={t("volumeMoveTitle", { name })}
      onSubmit={(getField) => sendChange("volume-move", `${id}?node=${getField("node")}`)}
    >
      <p>{t("volumeMoveEffect", { node })}</p>
      <NodeField except={nodeId} fallback={t("volumeAnyNode")} />
    </ActionButton>
  );
}

/** Shows the progress of a volume's move, export or import, or how the last one ended. */
export function TransferProgress({ volumeId }: { readonly volumeId: string }) {
  const path = `v1/volume/transfer/${volumeId}`;
  const [isDenied, setDenied] = useState(false);
  const live = useLiveQuery(
    isDenied ? [] : [path],
    ([status]) => status as TransferStatus,
    PROGRESS_INTERVAL_MS,
  );
  // The status needs write access, and each denied request would add a line to the audit log.
  useEffect(() => setDenied(live.status === 403), [live.status]);
  const action = useAction();
  if (live.value === undefined) return null;
  const { kind, phase, name, target = "", bytes, totalBytes } = live.value;
  const title = `${t(`transfer-${kind}`, { name, target })}: ${t(`phase-${phase}`)}`;
  const hasEnded = phase === "done" || phase === "failed";
  return (
    <div class="activity">
      <span role="status">
        {hasEnded ? (
          <StatusBadge status={phase === "done" ? "passing" : "critical"} word={title} />
        ) : (
          title
        )}
      </span>
      {hasEnded ? null : (
        <>
          <progress
            aria-label={title}
            {...(totalBytes && { max: totalBytes, value: bytes ?? 0 })}
          />
          {totalBytes ? `${formatSize(bytes ?? 0)} / ${formatSize(totalBytes)}` : null}
          <IfWritable>
            <RunButton action={action} onRun={() => sendChange("volume-cancel", volumeId)}>
              {t("cancel")}
            </RunButton>
          </IfWritable>
          <ErrorMessage text={action.error} />
        </>
      )}
      <OutcomeMessages outcome={live.value} />
    </div>
  );
}
