import { isProcessImage, type ServiceSpec, type SwarmChange } from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";

type Mount = NonNullable<
  NonNullable<ServiceSpec["TaskTemplate"]["ContainerSpec"]>["Mounts"]
>[number];

/**
 * Returns whether a change grants privileges on a node's host, and so requires the `host` ACL rule.
 * It inspects the row about to be stored, so the encoding of the request cannot affect the result.
 */
export function grantsHostPrivileges(view: SwarmView, change: SwarmChange): boolean {
  if (!("put" in change)) return false;
  if (change.table === "services") return usesHost(view, change.put.spec);
  // Promotion to manager grants host access, because a manager holds the CA key and can schedule
  // any task.
  if (change.table === "nodes")
    return (
      change.put.spec.Role === "manager" && view.nodes.get(change.put.id)?.spec.Role !== "manager"
    );
  if (change.table === "clusters")
    return view.cluster?.restricted === true && change.put.restricted !== true;
  return false;
}

function usesHost({ networks }: SwarmView, { TaskTemplate, Networks = [] }: ServiceSpec): boolean {
  const { Image = "", CapabilityAdd = [], Mounts = [] } = TaskTemplate.ContainerSpec ?? {};
  const attachments = [...(TaskTemplate.Networks ?? []), ...Networks];
  const onHostNetwork = attachments.some(
    ({ Target = "" }) => networks.get(Target)?.spec.Driver === "host",
  );
  return (
    isProcessImage(Image) ||
    CapabilityAdd.length > 0 ||
    Mounts.some(mountsHostPath) ||
    onHostNetwork
  );
}

/**
 * Returns whether a mount can expose a host path. A mount without a type is a bind mount, and a
 * volume's `device` option can name any host directory.
 */
function mountsHostPath({ Type, VolumeOptions }: Mount): boolean {
  if (Type !== "volume" && Type !== "tmpfs") return true;
  return Object.keys(VolumeOptions?.DriverConfig?.Options ?? {}).some(
    (name) => name.toLowerCase() === "device",
  );
}
