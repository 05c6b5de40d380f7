import { findVolumes } from "../../model/workload/index.ts";
import { type MethodAclChecks, requirePermission } from "./authorization.ts";
import { canAccessVolume, checkVolumeDataAccess } from "./volumes.ts";

type UserMethod = "Backup.Authorize" | "Backup.Confirm" | "Backup.Request" | "Backup.Status";

export const BACKUP_ACL_CHECKS: { readonly [M in UserMethod]: MethodAclChecks<M> } = {
  "Backup.Authorize": {}, // the handler makes the same check as for a snapshot
  "Backup.Confirm": {
    authorize: ({ authorizer, state }, { volumeId }) =>
      checkVolumeDataAccess(authorizer, state.workloads.view().volumes.get(volumeId)),
  },
  "Backup.Request": {
    authorize({ authorizer, state }, { volumeId, node, allowsEarlierNamespace }) {
      const row = state.workloads.view().volumes.get(volumeId);
      checkVolumeDataAccess(authorizer, row);
      // A new node makes the data on an unreachable one stale, which only an operator may decide.
      if (node && row?.binding !== undefined)
        requirePermission(authorizer.allowsGlobal("operator", "write"));
      // An earlier namespace of the same name may have been another tenant's.
      if (allowsEarlierNamespace) requirePermission(authorizer.allowsGlobal("operator", "write"));
    },
  },
  "Backup.Status": {
    authorize({ authorizer, state }, { target }) {
      const matches = target === "" ? [] : findVolumes(state.workloads.view(), target);
      const specs = matches.length > 0 ? matches.map(({ spec }) => spec) : [undefined];
      requirePermission(specs.every((spec) => canAccessVolume(authorizer, spec, "read")));
    },
  },
};
