import { quoteGoString } from "../../../lib/util/encoding/go-quote.ts";
import {
  booleanSchema,
  integerSchema,
  optional,
  record,
  stringSchema,
} from "../../../lib/util/schema.ts";
import { V8_SPREAD_WORKAROUND } from "../../../lib/util/stable-shape.ts";
import {
  type CatalogRegistration,
  type DeregistrationCutoffs,
  type DeregistrationTombstone,
  deregistrationCutoffsSchema,
  isMaintenanceMode,
  parseMaintenanceCheckId,
  type RemovalCause,
  type RemovedCatalogIds,
  registrationSchema,
  removalCauseSchema,
} from "../../../model/index.ts";
import { defineCommand, wrapVoidCommand } from "../command.ts";
import { type CommandOutcome, CommandRejectedError } from "../outcome.ts";
import type { Steps } from "../steps.ts";
import type { WriteTx } from "../tx.ts";
import { removeAutomatically } from "./automatic-removal.ts";
import {
  findCatalogTombstone,
  reapCatalogTombstones,
  recordCatalogTombstone,
} from "./catalog-tombstones.ts";
import { type CatalogCheckInput, deleteCheck, ensureCheck, findCheck } from "./checks.ts";
import { normalizeNameCase } from "./keys.ts";
import { clearServiceLoss } from "./lost-services.ts";
import { acceptAgentMaintenance, findAgentMaintenance } from "./maintenance.ts";
import { endMaintenance, storesMaintenance } from "./maintenance-rows.ts";
import {
  deleteNode,
  deleteNodeServicesAndChecks,
  ensureNode,
  findNode,
  findRenamedNode,
  isSameCatalogNode,
} from "./nodes.ts";
import { deleteService, ensureService, findService } from "./services.ts";

interface CatalogTarget {
  readonly node: string;
  readonly serviceId: string;
  readonly checkId: string;
}
interface DeregisterBody extends CatalogTarget {
  readonly cause?: RemovalCause | undefined;
  /** Set if nobody has asked for an instance's removal, or if its successor inherits the mode. */
  readonly keepsMaintenance?: boolean | undefined;
  /** When the end of a maintenance was requested, in Unix milliseconds by the leader's clock. */
  readonly requestedAt?: number | undefined;
  /** If set, nothing is deleted unless the node still has this ID. */
  readonly nodeId?: string | undefined;
}

const named = { node: stringSchema, serviceId: stringSchema, checkId: stringSchema };

export const CATALOG_COMMANDS = {
  "catalog.register": defineCommand({
    number: 5,
    since: 0,
    body: registrationSchema,
    apply: wrapVoidCommand(applyRegister),
  }),
  /**
   * Deletes a service or check, or the whole node if neither ID is set. `cause` is set if a service
   * or node is removed automatically.
   */
  "catalog.deregister": defineCommand({
    number: 6,
    since: 0,
    body: record<DeregisterBody>({
      ...named,
      cause: optional(removalCauseSchema),
      keepsMaintenance: optional(booleanSchema),
      requestedAt: optional(integerSchema),
      nodeId: optional(stringSchema),
    }),
    apply: wrapVoidCommand(applyDeregister),
  }),
  /** Forgets that a service has lost its last instance, and returns whether that was recorded. */
  "catalog.dismiss": defineCommand({
    number: 50,
    since: 10,
    body: record<{ readonly service: string }>({ service: stringSchema }),
    apply: ({ tables }, { service }): CommandOutcome<boolean> => ({
      kind: "done",
      value: clearServiceLoss(tables.lostServices, service),
    }),
  }),
  /**
   * Deletes a service (or a check, if `serviceId` is empty) and records the removal so that its
   * agent does not re-register it. `at` is a Unix time in milliseconds.
   */
  "catalog.remove": defineCommand({
    number: 13,
    since: 0,
    body: record<CatalogTarget & { readonly at: number }>({ ...named, at: integerSchema }),
    apply: wrapVoidCommand(applyDeregisterWithTombstone),
  }),
  /**
   * Applies an anti-entropy registration from a node's agent. Skips services and checks that have
   * been deregistered, and returns their IDs.
   */
  "catalog.sync": defineCommand({
    number: 14,
    since: 0,
    body: record<SyncBody>({
      registration: registrationSchema,
      heeds: deregistrationCutoffsSchema,
    }),
    apply: (tx, body): CommandOutcome<RemovedCatalogIds> => ({
      kind: "done",
      value: applyAntiEntropySync(tx, body),
    }),
  }),
  /** Deletes tombstones older than `before`, a Unix time in milliseconds. */
  "catalog.reap": defineCommand({
    number: 15,
    since: 0,
    body: record<{ readonly before: number }>({ before: integerSchema }),
    apply: wrapVoidCommand((tx, { before }) => tx.defer(reapCatalogTombstones(tx.tables, before))),
  }),
};

interface SyncBody {
  readonly registration: CatalogRegistration;
  readonly heeds: DeregistrationCutoffs;
}

/**
 * Registers a node with an optional service and checks. Unchanged data advances no index. Throws
 * `CommandRejectedError`.
 */
function applyRegister(tx: WriteTx, registration: CatalogRegistration): void {
  const { node, skipNodeUpdate } = registration;
  const old = findNode(tx.tables, node.node);
  if (old !== undefined && (skipNodeUpdate || isSameCatalogNode(old, node)))
    return registerServiceAndChecks(tx, registration);
  const renamed = findRenamedNode(tx.tables, node);
  if (renamed === undefined) registerWithNode(tx, registration);
  else tx.defer(registerRenamedNode(tx, registration, renamed.node));
}

/** Deletes the many rows that the previous name can have in steps, before it renames the node. */
function* registerRenamedNode(
  tx: WriteTx,
  registration: CatalogRegistration,
  previousName: string,
): Steps {
  yield* deleteNodeServicesAndChecks(tx, previousName);
  registerWithNode(tx, registration);
}

function registerWithNode(tx: WriteTx, registration: CatalogRegistration): void {
  withErrorContext("failed inserting node: ", "", () => ensureNode(tx, registration.node));
  registerServiceAndChecks(tx, registration);
}

function registerServiceAndChecks(
  tx: WriteTx,
  { node, service, checks }: CatalogRegistration,
): void {
  if (service !== undefined)
    withErrorContext("failed inserting service: ", "", () =>
      ensureService(tx, { ...V8_SPREAD_WORKAROUND, ...service, node: node.node }),
    );
  for (const check of checks) registerCheck(tx, node.node, check);
}

/**
 * Applies an anti-entropy registration from an agent. Skips services and checks that were
 * deregistered after the agent's cutoff timestamps, and returns their IDs. Checks of a deregistered
 * service are also skipped, and the service's ID is returned for them.
 */
function applyAntiEntropySync(tx: WriteTx, { registration, heeds }: SyncBody): RemovedCatalogIds {
  const { node, service, checks } = registration;
  const getRemoval = (serviceId: string, checkId: string): DeregistrationTombstone | undefined =>
    findCatalogTombstone(tx.tables, { node: node.node, serviceId, checkId });
  const writesService =
    service !== undefined &&
    !isRemovedAfter(getRemoval(service.id, ""), heeds.service, heeds.registered?.service);
  const services = new Set(service === undefined || writesService ? [] : [service.id]);
  const removedChecks: string[] = [];
  const isCheckRemoved = (check: CatalogCheckInput, at: number): boolean => {
    const [cutoff = 0, registeredAt = 0] = [heeds.checks[at], heeds.registered?.checks[at]];
    const hasTombstone = isRemovedAfter(getRemoval("", check.checkId), cutoff, registeredAt);
    if (!isMaintenanceMode(check) || !storesMaintenance(tx)) return hasTombstone;
    const written = { check, nodeId: node.id, cutoff, registeredAt };
    // A maintenance that ended before the data format had decisions has only a tombstone.
    if (hasTombstone && findAgentMaintenance(tx.tables, written) === undefined) return true;
    return !acceptAgentMaintenance(tx, written);
  };
  const remaining = checks.filter((check, at) => {
    const { checkId, serviceId } = check;
    const belongsToWrittenService =
      writesService && normalizeNameCase(service.id) === normalizeNameCase(serviceId);
    const orphaned =
      serviceId !== "" && !belongsToWrittenService && getRemoval(serviceId, "") !== undefined;
    const removed = !orphaned && isCheckRemoved(check, at);
    if (orphaned) services.add(serviceId);
    if (removed) removedChecks.push(checkId);
    return !orphaned && !removed;
  });
  applyRegister(tx, {
    ...registration,
    service: writesService ? service : undefined,
    checks: remaining,
  });
  return { services: [...services], checks: removedChecks };
}

function isRemovedAfter(
  removal: DeregistrationTombstone | undefined,
  heeds = 0,
  registered = 0,
): boolean {
  return (
    removal !== undefined &&
    removal.at > (removal.restored === true ? Math.max(heeds, registered) : heeds)
  );
}

/**
 * Deletes an existing service or check and records the removal, so that `applyAntiEntropySync` does
 * not restore it.
 */
export function applyDeregisterWithTombstone(
  tx: WriteTx,
  removal: Omit<DeregistrationTombstone, "index">,
): void {
  const { node, serviceId, checkId } = removal;
  const found =
    serviceId === ""
      ? findCheck(tx.tables, node, checkId)
      : findService(tx.tables, node, serviceId);
  if (found === undefined) return;
  applyDeregister(tx, removal);
  recordCatalogTombstone(tx, {
    node,
    serviceId,
    checkId: serviceId === "" ? checkId : "",
    at: removal.at,
  });
}

/**
 * Deletes a service or check, or the whole node if neither ID is set. A missing target is not an
 * error. An instance or a maintenance check takes its maintenance with it, but a node does not.
 */
function applyDeregister(tx: WriteTx, body: DeregisterBody): void {
  const { node, serviceId, checkId, cause, keepsMaintenance, requestedAt, nodeId } = body;
  if (nodeId !== undefined && findNode(tx.tables, node)?.id !== nodeId) return;
  const maintained = serviceId || parseMaintenanceCheckId(checkId);
  const endsMaintenance = maintained !== undefined && keepsMaintenance !== true;
  if (endsMaintenance && !endMaintenance(tx, { node, serviceId: maintained }, requestedAt)) return;
  if (cause !== undefined) tx.defer(removeAutomatically(tx, body, cause));
  else if (serviceId !== "") tx.defer(deleteService(tx, node, serviceId));
  else if (checkId !== "") deleteCheck(tx, node, checkId);
  else tx.defer(deleteNode(tx, node));
}

function registerCheck(tx: WriteTx, node: string, check: CatalogCheckInput): void {
  if (check.node !== node)
    throw new CommandRejectedError(
      `check node ${quoteGoString(check.node)} does not match node ${quoteGoString(node)}`,
    );
  withErrorContext("failed inserting check: ", ` on node ${quoteGoString(node)}`, () =>
    ensureCheck(tx, check),
  );
}

function withErrorContext(before: string, after: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    if (error instanceof CommandRejectedError)
      throw new CommandRejectedError(`${before}${error.message}${after}`, error.code);
    throw error;
  }
}
