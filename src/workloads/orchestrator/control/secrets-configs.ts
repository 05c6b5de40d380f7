import { findInvalidBase64Offset } from "../../../lib/util/encoding/base64.ts";
import {
  type ConfigRow,
  ControlError,
  type ControlRequest,
  generateSwarmId,
  listKeyValueReferences,
  type SecretSpec,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { createInvalidSpecError, createNotFoundError, createOutOfSequenceError } from "./errors.ts";
import { MAX_CONFIG_BYTES, MAX_SECRET_BYTES } from "./limits.ts";
import { validateSecretOrConfigName } from "./names.ts";
import { checkOwner } from "./ownership.ts";
import { listRows, resolveReference } from "./references.ts";
import { listFileReferences } from "./services/dependencies.ts";
import type { Transaction } from "./transaction.ts";

export type SecretOrConfigKind = "secret" | "config";

const MAX_BYTES = { secret: MAX_SECRET_BYTES, config: MAX_CONFIG_BYTES };
/** Matches a valid entry key. Keys are used as file names, so they must be safe in a path. */
const ENTRY_KEY = /^(?!\.\.?$)[\w.-]{1,253}$/;

/** Validates the spec of a secret or config without consulting the cluster state. */
export function checkSecretOrConfigSpec(
  kind: SecretOrConfigKind,
  { Name, Driver, Data, Entries, Owner }: SecretSpec,
): void {
  validateSecretOrConfigName(Name);
  if (Driver !== undefined)
    throw new ControlError("unusable-spec", `plugin "${Driver.Name}" not found`);
  if (Data !== undefined && Entries !== undefined)
    throw createInvalidSpecError(`a ${kind} cannot have both Data and Entries`);
  const invalidKey = Object.keys(Entries ?? {}).find((key) => !ENTRY_KEY.test(key));
  if (invalidKey !== undefined) throw createInvalidSpecError(`invalid entry key "${invalidKey}"`);
  const values = Entries === undefined ? [Data ?? ""] : Object.values(Entries);
  if (values.some((value) => findInvalidBase64Offset(value) !== undefined))
    throw createInvalidSpecError(`${kind} data must be base64-encoded`);
  const size = values.reduce((sum, value) => sum + Buffer.from(value, "base64").length, 0);
  // Swarm refuses empty data, but docker compose mounts an empty file.
  const mayBeEmpty = Entries !== undefined || Owner?.FrontEnd === "compose";
  if ((size === 0 && !mayBeEmpty) || size >= MAX_BYTES[kind])
    throw createInvalidSpecError(
      `${kind} data must be larger than 0 and less than ${MAX_BYTES[kind]} bytes`,
    );
}

/** Validates a new secret or config, adds it to the transaction and returns its ID. */
export function insertSecretOrConfig(
  tx: Transaction,
  kind: SecretOrConfigKind,
  spec: SecretSpec,
): string {
  checkSecretOrConfigSpec(kind, spec);
  if (tx.view.idOf(`${kind}s`, spec.Name) !== undefined)
    throw new ControlError("already-exists", `${kind} ${spec.Name} already exists`);
  const id = generateSwarmId(tx.context.platform.random);
  tx.put(`${kind}s`, { id, spec });
  return id;
}

/** Returns why a secret or config cannot be removed, or `undefined` if it is unused. */
export function describeSecretOrConfigUsage(
  view: WorkloadStateView,
  kind: SecretOrConfigKind,
  { id, spec: { Name } }: ConfigRow,
): string | undefined {
  const users = listRows(view.services)
    .filter(
      ({ spec: { TaskTemplate: task } }) =>
        listFileReferences(task, kind).some((reference) => reference.id === id) ||
        listKeyValueReferences(task).some((other) => other.Kind === kind && other.Name === Name),
    )
    .map(({ spec }) => spec.Name);
  if (users.length > 0)
    return `${kind} '${Name}' is in use by the following service${users.length === 1 ? "" : "s"}: ${users.join(", ")}`;
  const route = listRows(view.routes).find(
    ({ spec }) => kind === "secret" && spec.Tls?.some(({ Secret }) => Secret === Name),
  );
  return route && `secret '${Name}' is in use by route ${route.spec.Name}`;
}

/**
 * Finds a secret or config by ID, case-insensitive name or ID prefix. A key-value secret or config
 * is reported as not found, because only its owner may see it.
 */
export function findSecretOrConfig(
  view: WorkloadStateView,
  kind: SecretOrConfigKind,
  target: string,
): ConfigRow {
  const rows = view[`${kind}s`];
  const row = resolveReference<ConfigRow>(kind, rows, target, (name) =>
    [rows.get(view.idOf(`${kind}s`, name) ?? "")].filter((named) => named !== undefined),
  );
  if (row.spec.Entries !== undefined) throw createNotFoundError(`${kind} ${target} not found`);
  return row;
}

export function updateSecretOrConfigLabels(
  tx: Transaction,
  kind: SecretOrConfigKind,
  { target, version, name, data, labels }: ControlRequest<"Secret.Update">,
): void {
  const { id, spec, modifyIndex } = findSecretOrConfig(tx.view, kind, target);
  checkOwner(kind, spec);
  if (name !== spec.Name || (data !== undefined && data !== spec.Data))
    throw createInvalidSpecError("only updates to Labels are allowed");
  if (version !== modifyIndex) throw createOutOfSequenceError();
  tx.put(`${kind}s`, { id, spec: { ...spec, Labels: labels } });
}

export function removeSecretOrConfig(
  tx: Transaction,
  kind: SecretOrConfigKind,
  target: string,
): void {
  const row = findSecretOrConfig(tx.view, kind, target);
  checkOwner(kind, row.spec);
  const use = describeSecretOrConfigUsage(tx.view, kind, row);
  if (use !== undefined) throw createInvalidSpecError(use);
  tx.remove(`${kind}s`, row.id);
}
