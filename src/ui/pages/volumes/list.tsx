import type { ServiceOwner, VolumeDetails } from "../../../model/workload/index.ts";
import { StatusBadge } from "../../components.tsx";
import { type ListDefinition, ListPage } from "../../list.tsx";
import { buildHref, useQueryParam } from "../../router.ts";
import type { HealthStatus } from "../../rules.ts";
import { formatElapsed, t } from "../../text.ts";
import { formatMemory } from "../../usage/format.ts";
import { EmptyHint, formatOwner } from "../resources/parts.tsx";

export interface VolumeListRow extends VolumeDetails {
  readonly Status: HealthStatus;
}

const EXAMPLE = "kvorum service create --name db --mount src=data,dst=/data redis";

export const VOLUME_LIST: ListDefinition<VolumeListRow> = {
  name: "volumes",
  states: {
    critical: "volumeUnavailable",
    warning: "usage-held",
    passing: "usage-in-use",
    none: "otherStates",
  },
  keyOf: ({ id, localName, nodeId }) => `${id} ${localName} ${nodeId}`,
  // Volumes on different nodes can share a name, and only the ID survives a move.
  hrefOf: ({ id, name, node }) =>
    `${buildHref("volumes", ...name.split("/").filter(Boolean))}?${new URLSearchParams(id === "" ? { node } : { id })}`,
  columns: [
    { head: "state", kind: "status", cell: renderVolumeState },
    { head: "name", kind: "name", cell: ({ name }) => name },
    { head: "objectOwner", kind: "more", cell: formatUsers },
    {
      head: "node",
      kind: "text",
      cell: ({ node, movingTo }) => (movingTo ? `${node} → ${movingTo}` : node),
    },
    {
      head: "volumeLastBackup",
      kind: "text",
      cell: ({ backedUpAt }) => (backedUpAt ? formatAge(backedUpAt) : "–"),
    },
    { head: "size", kind: "count", cell: ({ sizeBytes }) => formatSize(sizeBytes) },
  ],
};

function formatAge(at: number): string {
  return t("ago", { time: formatElapsed(Math.max(0, Date.now() - at)) });
}

export function formatSize(bytes: number | undefined): string {
  return bytes === undefined ? "–" : formatMemory(bytes);
}

export function renderVolumeState({ Status, state }: VolumeListRow) {
  return <StatusBadge status={Status} word={t(`usage-${state}`)} />;
}

export function getVolumeOwner({ spec }: VolumeDetails): ServiceOwner {
  const stack = spec?.Labels["com.docker.stack.namespace"] ?? "";
  const owner = spec?.Owner ?? { FrontEnd: "docker", Kind: "stack", Name: stack };
  return { ...owner, Namespace: spec?.Namespace ?? "" };
}

function formatUsers(volume: VolumeDetails): string {
  const parts = [formatOwner(getVolumeOwner(volume)), volume.services.join(", ")];
  return parts.filter(Boolean).join(" · ");
}

export function VolumesPage() {
  const [node] = useQueryParam("node");
  const [namespace] = useQueryParam("namespace");
  return (
    <div class="volume-list">
      <ListPage
        list={VOLUME_LIST}
        query={{ node, namespace }}
        title={[t("volumes"), node, namespace].filter(Boolean).join(": ")}
        filterPlaceholder={t("volumeFilter")}
        empty={<EmptyHint text={t("empty-volumes")} command={EXAMPLE} />}
      />
    </div>
  );
}
