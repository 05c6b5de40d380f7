import { isPrivilegedCapability } from "../../../lib/util/capabilities.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import {
  type ContainerSpec,
  isProcessImage,
  listContainers,
  type Mount,
  type Privileges,
  type ServiceSpec,
  type TaskRow,
  type VolumeSpec,
  type WorkloadChange,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";

/**
 * Reports whether a change grants privileges on a node's host and therefore requires the `host` ACL
 * rule. The function inspects the row that is about to be stored, so the request's encoding cannot
 * affect the result. `base` is the state before the request, and `view` is the state after it.
 */
export function grantsHostPrivileges(
  states: { readonly base: WorkloadStateView; readonly view: WorkloadStateView },
  change: WorkloadChange,
): boolean {
  if (!("put" in change)) return false;
  const { base } = states;
  switch (change.table) {
    case "services":
      return requiresHostPrivileges(states.view, change.put.spec);
    case "volumes": {
      const { id, spec, binding, removing } = change.put;
      const old = base.volumes.get(id);
      const isSame = deepEqual(old?.spec, spec) && old?.binding?.nodeId === binding?.nodeId;
      const isOnHost = spec.HostPath !== undefined || exposesHostPath(spec.Driver);
      return removing !== true && !isSame && isOnHost;
    }
    // Promoting a node grants host privileges, because a manager holds the CA key and can schedule
    // any task.
    case "nodes":
      return (
        change.put.spec.Role === "manager" && base.nodes.get(change.put.id)?.spec.Role !== "manager"
      );
    case "clusters":
      return base.cluster?.restricted === true && change.put.restricted !== true;
    default:
      return false;
  }
}

/** Returns whether the tasks of a service have privileges on their node's host. */
function requiresHostPrivileges(
  view: WorkloadStateView,
  { TaskTemplate: task, Networks = [] }: ServiceSpec,
): boolean {
  const onHostNetwork = [...(task.Networks ?? []), ...Networks].some(
    ({ Target = "" }) => view.networks.get(Target)?.spec.Driver === "host",
  );
  const usesHostVolume = (task.Volumes ?? []).some(
    ({ Persistent, Nfs }) =>
      Nfs !== undefined || (Persistent !== undefined && hasHostVolume(view, Persistent.Name)),
  );
  return (
    onHostNetwork ||
    usesHostVolume ||
    task.PidMode === "host" ||
    task.IpcMode === "host" ||
    // The other service may be on the host's network, or belong to another user.
    task.NetworkOwner !== undefined ||
    listContainers(task).some(isPrivilegedContainer)
  );
}

/**
 * Like `requiresHostPrivileges`, for a task's own spec, because the service may have dropped
 * its host privileges after the task was created.
 */
export function hasTaskHostAccess(
  view: WorkloadStateView,
  { spec, serviceName, networks }: TaskRow,
): boolean {
  const Networks = networks.map(({ networkId }) => ({ Target: networkId }));
  return requiresHostPrivileges(view, {
    Name: serviceName,
    Labels: {},
    Mode: {},
    TaskTemplate: spec,
    Networks,
  });
}

function isPrivilegedContainer(container: ContainerSpec): boolean {
  const { Image = "", CapabilityAdd = [], Devices = [], Mounts = [] } = container;
  return (
    isProcessImage(Image) ||
    container.Privileged === true ||
    CapabilityAdd.some(isPrivilegedCapability) ||
    Devices.length > 0 ||
    weakensConfinement(container.Privileges ?? {}) ||
    Mounts.some(mountsHostPath)
  );
}

/** A custom profile or SELinux type can allow everything, so it counts as unconfined. */
function weakensConfinement({ Seccomp, AppArmor, SELinuxContext }: Privileges): boolean {
  return (
    (Seccomp?.Mode ?? "default") !== "default" ||
    AppArmor?.Mode === "disabled" ||
    (AppArmor?.Profile ?? "") !== "" ||
    SELinuxContext?.Disable === true ||
    (SELinuxContext?.Type ?? "") !== ""
  );
}

/** A mount without a type is a bind mount. */
function mountsHostPath({ Type = "bind", VolumeOptions }: Mount): boolean {
  return (
    !["volume", "tmpfs", "task"].includes(Type) || exposesHostPath(VolumeOptions?.DriverConfig)
  );
}

/**
 * Reports whether the named volume, or any per-slot volume derived from that name, exposes a host
 * path.
 */
function hasHostVolume(view: WorkloadStateView, name: string): boolean {
  const wanted = name.toLowerCase();
  return view
    .volumesWithPrefix(name)
    .some(
      ({ spec }) =>
        [spec.Name, spec.Name.replace(/-\d+$/, "")].some((one) => one.toLowerCase() === wanted) &&
        exposesHostPath(spec.Driver),
    );
}

/** Reports whether a volume driver has the `device` option, which can mount any host directory. */
function exposesHostPath(driver: VolumeSpec["Driver"]): boolean {
  return Object.keys(driver?.Options ?? {}).some((name) => name.toLowerCase() === "device");
}
