import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import type { RowInput } from "../../../../model/index.ts";
import {
  type AppliedObject,
  ControlError,
  generateSwarmId,
  isPredefinedNetwork,
  type NetworkRow,
  type NetworkSpec,
  OVERLAY_OPTIONS,
  type RouteRow,
  type RouteSpec,
  type SecretRow,
  type SecretSpec,
  type VolumeRow,
  type VolumeSpec,
  type WorkloadRows,
} from "../../../../model/workload/index.ts";
import { omitStoreMetadata } from "../../plan/index.ts";
import { createInvalidSpecError, createPreconditionError } from "../errors.ts";
import { insertNetwork } from "../networks/create.ts";
import { withOwnership } from "../ownership.ts";
import { findByName } from "../references.ts";
import {
  checkSecretOrConfigSpec,
  insertSecretOrConfig,
  type SecretOrConfigKind,
} from "../secrets-configs.ts";
import { assertSpecCondition } from "../services/container-checks.ts";
import { checkKeyValueReference } from "../services/dependencies.ts";
import { isHostName } from "../services/model-checks.ts";
import type { Transaction } from "../transaction.ts";
import { isDataDeleted, recreateVolume } from "../volumes/remove.ts";

export type ObjectApplyOutcome = Pick<AppliedObject, "id" | "action"> &
  Partial<Pick<AppliedObject, "warnings" | "changes" | "adoptsData" | "revision">>;

const NAME = /^[a-zA-Z0-9][\w.-]{0,252}$/;
const NETWORK_SETTINGS = ["Driver", "Options", "Internal", "Attachable", "EnableIPv6"] as const;

/** Creates a network, or updates its labels and owner. Its other settings cannot change. */
export function applyNetwork(
  tx: Transaction,
  spec: NetworkSpec,
  stored?: NetworkRow,
): ObjectApplyOutcome {
  if (stored === undefined) return { ...insertNetwork(tx, spec), action: "create" };
  const current = stored.spec;
  if (current.Ingress || isPredefinedNetwork(stored))
    throw new ControlError("reserved", `${spec.Name} is a pre-defined network`);
  const isEncrypted = ({ Options }: NetworkSpec): boolean => OVERLAY_OPTIONS.encrypted in Options;
  if ((spec.Internal && !current.Internal) || (isEncrypted(spec) && !isEncrypted(current)))
    throw createPreconditionError(
      `network ${spec.Name} exists and cannot be made internal or encrypted: remove it first`,
    );
  const changed = [
    ...NETWORK_SETTINGS.filter((field) => !deepEqual(spec[field], current[field])),
    ...(deepEqual(spec.IPAM?.Config ?? [], current.IPAM?.Config ?? []) ? [] : ["IPAM"]),
  ];
  const warning = `Network ${spec.Name} exists with different settings (${changed.join(", ")}); remove it to apply the new ones`;
  return {
    ...updateSpec(tx, "networks", stored, withOwnership({ ...current, Labels: spec.Labels }, spec)),
    warnings: changed.length === 0 ? [] : [warning],
  };
}

/**
 * Returns a function that applies a secret or config spec. The function creates the object, or
 * updates the labels and entries of an existing one.
 */
export function createSecretOrConfigApplier(kind: SecretOrConfigKind) {
  return (tx: Transaction, spec: SecretSpec, stored?: SecretRow): ObjectApplyOutcome => {
    if (stored === undefined) return { id: insertSecretOrConfig(tx, kind, spec), action: "create" };
    checkSecretOrConfigSpec(kind, spec);
    if (spec.Data !== stored.spec.Data || !deepEqual(spec.Templating, stored.spec.Templating))
      throw createInvalidSpecError(
        `the data of ${kind} ${spec.Name} cannot change: give the new version another name`,
      );
    return updateSpec(tx, `${kind}s`, stored, spec);
  };
}

export function applyVolume(
  tx: Transaction,
  spec: VolumeSpec,
  stored?: VolumeRow,
): ObjectApplyOutcome {
  for (const name of [spec.Name, spec.LocalName ?? spec.Name])
    assertSpecCondition(NAME.test(name), `invalid volume name "${name}"`);
  if (stored === undefined) {
    const adoptsData = [...tx.view.nodes.entries()].some(([, { inventory }]) =>
      inventory?.volumes.some(({ localName, isEmpty }) => localName === spec.LocalName && !isEmpty),
    );
    return { ...insert(tx, "volumes", spec), ...(adoptsData && { adoptsData }) };
  }
  if (stored.removing === true) {
    recreateVolume(tx, stored, spec);
    return { id: stored.id, action: "create" };
  }
  assertSpecCondition(
    spec.LocalName === stored.spec.LocalName && deepEqual(spec.Driver, stored.spec.Driver),
    `the driver and local name of volume ${spec.Name} cannot change: remove the volume first`,
  );
  return { ...updateSpec(tx, "volumes", stored, spec), warnings: warnAboutDeletedData(tx, stored) };
}

/** Warns if a volume's data was deleted. The planner has then also ended its backup series. */
function warnAboutDeletedData(tx: Transaction, row: VolumeRow): readonly string[] {
  const { spec, data, backup } = row;
  const warning = "its data was deleted through Docker, so it starts empty";
  if (backup?.savedAt === undefined) return isDataDeleted(tx.view, row) ? [warning] : [];
  if (data === "required" || backup.series !== undefined) return [];
  return [`${warning}. To use its backup, run: kvorum volume restore --force ${spec.Name}`];
}

export function applyRoute(
  tx: Transaction,
  spec: RouteSpec,
  stored?: RouteRow,
): ObjectApplyOutcome {
  const { Name, Rules, Tls = [] } = spec;
  assertSpecCondition(NAME.test(Name), `invalid route name "${Name}"`);
  for (const host of [...Rules.map(({ Host }) => Host), ...Tls.flatMap(({ Hosts }) => Hosts)])
    assertSpecCondition(
      host === "" || isHostName(host.replace(/^\*\./, "")),
      `invalid host "${host}"`,
    );
  for (const { Path, Match, Backend } of Rules) {
    assertSpecCondition(
      Match === "default" || Path.startsWith("/"),
      `path "${Path}" must start with a slash`,
    );
    const exists =
      Backend.Kind === "service"
        ? findByName(tx.view, "service", Backend.Name) !== undefined
        : tx.view.idOf("endpoints", Backend.Name) !== undefined;
    assertSpecCondition(exists, `${Backend.Kind} not found: ${Backend.Name}`);
  }
  for (const { Secret } of Tls)
    checkKeyValueReference(tx.view, spec, { Kind: "secret", Name: Secret });
  return stored === undefined ? insert(tx, "routes", spec) : updateSpec(tx, "routes", stored, spec);
}

function insert(
  tx: Transaction,
  table: "volumes" | "routes",
  spec: VolumeSpec | RouteSpec,
): ObjectApplyOutcome {
  if (tx.view.idOf(table, spec.Name) !== undefined)
    throw new ControlError("already-exists", `${spec.Name} exists with different letter case`);
  const id = generateSwarmId(tx.context.platform.random);
  tx.put(table, { id, spec });
  return { id, action: "create" };
}

function updateSpec<T extends "networks" | "secrets" | "configs" | "volumes" | "routes">(
  tx: Transaction,
  table: T,
  stored: WorkloadRows[T],
  spec: WorkloadRows[T]["spec"],
): ObjectApplyOutcome {
  if (deepEqual(stored.spec, spec)) return { id: stored.id, action: "unchanged" };
  const row: RowInput<WorkloadRows[T]> = { ...omitStoreMetadata(stored), spec };
  tx.put(table, row);
  return { id: stored.id, action: "update" };
}
