import { buildResourceId } from "../../../model/index.ts";
import type { WorkloadRows } from "../../../model/workload/index.ts";

/** The tables whose rows can be generated from Kubernetes objects. */
export const OWNED_TABLES = [
  "services",
  "secrets",
  "configs",
  "volumes",
  "endpoints",
  "routes",
] as const;
export type OwnedTable = (typeof OWNED_TABLES)[number];
export type OwnedRow = WorkloadRows[OwnedTable];

/** Returns the ID of the Kubernetes object that owns a row. The object may no longer exist. */
export function findOwnerId(row: OwnedRow | undefined): string | undefined {
  const { Owner, Namespace } = row?.spec ?? {};
  if (Owner?.FrontEnd !== "kubernetes") return undefined;
  return buildResourceId(Owner.Kind, Owner.Kind === "Namespace" ? "" : Namespace, Owner.Name);
}
