import { getServiceView, type ServiceSpec } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { compilePlacement } from "../../plan/index.ts";
import { getNodeHostname, listRows } from "../references.ts";

/** Maximum number of containers that one request warns of. */
const MAX_WRITER_WARNINGS = 5;

/** Warns of the containers outside the cluster that write to volumes which a spec adds. */
export function warnAboutForeignWriters(
  view: WorkloadStateView,
  spec: ServiceSpec,
  previous: ServiceSpec | undefined,
): readonly string[] {
  const known = previous === undefined ? [] : listWritableVolumes(previous);
  const names = listWritableVolumes(spec).filter((name) => !known.includes(name));
  if (names.length === 0) return [];
  return listRows(view.nodes)
    .filter(compilePlacement(getServiceView(spec).task.placement))
    .flatMap((node) =>
      (node.inventory?.writers ?? [])
        .filter(({ localName }) => names.includes(localName))
        .map(
          ({ container, localName }) =>
            `container ${container} on ${getNodeHostname(node)} can also write to volume ${localName}; two writers can corrupt a database, so stop it unless they are meant to share the volume`,
        ),
    )
    .slice(0, MAX_WRITER_WARNINGS);
}

function listWritableVolumes(spec: ServiceSpec): readonly string[] {
  const { Mounts = [] } = getServiceView(spec).task.main;
  return Mounts.flatMap(({ Type, Source, ReadOnly }) =>
    Type === "volume" && Source && ReadOnly !== true ? [Source] : [],
  );
}
