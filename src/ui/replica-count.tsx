import { t } from "./text.ts";

/** With more replicas, each mark stands for several. */
const MAX_MARKS = 10;

/** Shows how many replicas are ready, as text and as a row of marks. */
export function ReplicaCount({
  running,
  desired,
}: {
  readonly running: number;
  readonly desired: number;
}) {
  const length = Math.min(desired, MAX_MARKS);
  // Rounding down leaves a hollow mark while any replica is missing.
  const filled = Math.floor((length * running) / desired);
  return (
    <span class="replica-count">
      <span class="marks" aria-hidden="true">
        {Array.from({ length }, (_, at) => (
          <i key={at} class={at < filled ? undefined : "hollow"} />
        ))}
      </span>
      <span>{t("replicasRunning", { running, n: desired })}</span>
    </span>
  );
}
