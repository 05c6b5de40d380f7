import { KvorumError } from "../../lib/util/errors.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import {
  type CatalogRegistration,
  type Check,
  formatErrorList,
  getCatalogNodeError,
  getMeshServiceErrors,
  getServiceInstanceError,
  type ServiceInstance,
  type TxnError,
  type TxnOp,
} from "../../model/index.ts";

/**
 * Maximum product of the tags and checks of one registration. Each check stores the tags of its
 * service, so the product is the size of the write.
 */
const MAX_REGISTRATION_CHECK_TAGS = 500_000;

type Unindexed<T> = Omit<T, "createIndex" | "modifyIndex">;

/**
 * Validates a registration and fills in defaults. Throws an error with code `internal` with
 * Consul's messages.
 */
export function normalizeRegistration(input: CatalogRegistration): CatalogRegistration {
  const { node, skipNodeUpdate } = input;
  if (node.node === "") throw new KvorumError("internal", "Must provide node");
  if (node.address === "" && !skipNodeUpdate)
    throw new KvorumError("internal", "Must provide address if SkipNodeUpdate is not set");
  throwIfInvalid(getCatalogNodeError(node));
  const { service } = input;
  if ((service?.tags?.length ?? 0) * input.checks.length > MAX_REGISTRATION_CHECK_TAGS)
    throw new KvorumError(
      "too-large",
      `The number of tags times the number of checks exceeds ${MAX_REGISTRATION_CHECK_TAGS}; use fewer of either`,
    );
  return {
    node,
    skipNodeUpdate,
    service: service === undefined ? undefined : normalizeService(service),
    checks: input.checks.map((check) =>
      normalizeCheck({ ...check, node: check.node === "" ? node.node : check.node }),
    ),
  };
}

/** Fills in defaults for a transaction's operations and collects their validation errors. */
export function normalizeTxn(ops: readonly TxnOp[]): {
  readonly ops: readonly TxnOp[];
  readonly errors: readonly TxnError[];
} {
  const errors: TxnError[] = [];
  const normalized = ops.map((op, opIndex): TxnOp => {
    try {
      return normalizeOp(op);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      errors.push({ opIndex, what: error.message });
      return op;
    }
  });
  return { ops: normalized, errors };
}

function normalizeOp(op: TxnOp): TxnOp {
  switch (op.kind) {
    case "kv": {
      const name = "key" in op.op ? op.op.key : op.op.prefix;
      if (name === "" && op.op.verb !== "delete-tree")
        throw new KvorumError("internal", "Must provide key");
      return op;
    }
    case "node":
      if (op.verb === "get") return op;
      throwIfInvalid(getCatalogNodeError(op.node));
      return op;
    case "service":
      return op.verb === "get" ? op : { ...op, service: normalizeService(op.service) };
    case "check":
      return op.verb === "get" ? op : { ...op, check: normalizeCheck(op.check) };
    case "refused":
      return op;
  }
}

/** Validates a service and defaults its ID to its name. */
function normalizeService(service: Unindexed<ServiceInstance>): Unindexed<ServiceInstance> {
  throwIfInvalid(validateMeshSettings(service) ?? getServiceInstanceError(service));
  return service.id === "" ? { ...service, id: service.service } : service;
}

function normalizeCheck(check: Unindexed<Check>): Unindexed<Check> {
  return check.checkId === "" ? { ...check, checkId: check.name } : check;
}

/** Validates an instance's service mesh settings. Returns an error message, if any. */
function validateMeshSettings({
  kind,
  port,
  proxy,
  connect,
}: Unindexed<ServiceInstance>): string | undefined {
  // The cast is safe because the decoder produced a JSON object.
  const settings = proxy as JsonObject | undefined;
  const native = (connect as JsonObject | undefined)?.["Native"] === true;
  const service = { kind, port, proxy: settings, connect: { native, sidecar: undefined } };
  return formatErrorList(getMeshServiceErrors(service, "")) || undefined;
}

function throwIfInvalid(problem: string | undefined): void {
  if (problem !== undefined) throw new KvorumError("internal", problem);
}
