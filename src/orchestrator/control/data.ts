import { findInvalidBase64Offset } from "../../lib/util/base64.ts";
import {
  type ConfigRow,
  ControlError,
  type ControlRequest,
  newSwarmId,
  type SecretSpec,
} from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import { invalidSpecError, notFound, outOfSequenceError } from "./errors.ts";
import { MAX_CONFIG_BYTES, MAX_SECRET_BYTES } from "./limits.ts";
import { validateSecretOrConfigName } from "./names.ts";
import { checkOwner } from "./ownership.ts";
import { listRows, resolveReference } from "./references.ts";
import { listEntryReferences, listFileReferences } from "./services/dependencies.ts";
import type { Transaction } from "./transaction.ts";

export type DataKind = "secret" | "config";

const MAX_BYTES = { secret: MAX_SECRET_BYTES, config: MAX_CONFIG_BYTES };
/** Matches a valid entry key. Keys are used as file names, so they must be safe in a path. */
const ENTRY_KEY = /^(?!\.\.?$)[\w.-]{1,253}$/;

/** Validates the spec of a secret or config without consulting the cluster state. */
export function checkDataSpec(kind: DataKind, { Name, Driver, Data, Entries }: SecretSpec): void {
  validateSecretOrConfigName(Name);
  if (Driver !== undefined)
    throw new ControlError("unusable-spec", `plugin "${Driver.Name}" not found`);
  if (Data !== undefined && Entries !== undefined)
    throw invalidSpecError(`a ${kind} cannot have both Data and Entries`);
  const invalidKey = Object.keys(Entries ?? {}).find((key) => !ENTRY_KEY.test(key));
  if (invalidKey !== undefined) throw invalidSpecError(`invalid entry key "${invalidKey}"`);
  const values = Entries === undefined ? [Data ?? ""] : Object.values(Entries);
  if (values.some((value) => findInvalidBase64Offset(value) !== undefined))
    throw invalidSpecError(`${kind} data must be base64-encoded`);
  const size = values.reduce((sum, value) => sum + Buffer.from(value, "base64").length, 0);
  if ((size === 0 && Entries === undefined) || size >= MAX_BYTES[kind])
    throw invalidSpecError(
      `${kind} data must be larger than 0 and less than ${MAX_BYTES[kind]} bytes`,
    );
}

/** Validates a new secret or config, adds it to the transaction and returns its ID. */
export function insertData(tx: Transaction, kind: DataKind, spec: SecretSpec): string {
  checkDataSpec(kind, spec);
  if (tx.view.idOf(`${kind}s`, spec.Name) !== undefined)
    throw new ControlError("already-exists", `${kind} ${spec.Name} already exists`);
  const id = newSwarmId(tx.context.platform.random);
  tx.put(`${kind}s`, { id, spec });
  return id;
}

/** Returns why a secret or config cannot be removed, or `undefined` if it is unused. */
export function describeDataUse(
  view: SwarmView,
  kind: DataKind,
  { id, spec: { Name } }: ConfigRow,
): string | undefined {
  const users = listRows(view.services)
    .filter(
      ({ spec: { TaskTemplate: task } }) =>
        listFileReferences(task, kind).some((reference) => reference.id === id) ||
        listEntryReferences(task).some((other) => other.Kind === kind && other.Name === Name),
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
 * Finds a secret or config by ID, case-insensitive name or ID prefix. An object that has `Entries`
 * is reported as not found, because only its owner may see it.
 */
export function findData(view: SwarmView, kind: DataKind, target: string): ConfigRow {
  const rows = view[`${kind}s`];
  const row = resolveReference<ConfigRow>(kind, rows, target, (name) =>
    [rows.get(view.idOf(`${kind}s`, name) ?? "")].filter((named) => named !== undefined),
  );
  if (row.spec.Entries !== undefined) throw notFound(`${kind} ${target} not found`);
  return row;
}

export function updateDataLabels(
  tx: Transaction,
  kind: DataKind,
  { target, version, name, data, labels }: ControlRequest<"Secret.Update">,
): void {
  const { id, spec, modifyIndex } = findData(tx.view, kind, target);
  checkOwner(kind, spec);
  if (name !== spec.Name || (data !== undefined && data !== spec.Data))
    throw invalidSpecError("only updates to Labels are allowed");
  if (version !== modifyIndex) throw outOfSequenceError();
  tx.put(`${kind}s`, { id, spec: { ...spec, Labels: labels } });
}

export function removeData(tx: Transaction, kind: DataKind, target: string): void {
  const row = findData(tx.view, kind, target);
  checkOwner(kind, row.spec);
  const use = describeDataUse(tx.view, kind, row);
  if (use !== undefined) throw invalidSpecError(use);
  tx.remove(`${kind}s`, row.id);
}
