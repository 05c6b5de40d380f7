import { goQuote } from "../../../lib/util/go-quote.ts";
import { record, text, whole } from "../../../lib/util/shape.ts";
import { STABLE_SHAPE } from "../../../lib/util/stable-shape.ts";
import { heedsShape, type Registration, type Removal, type RemovalCutoffs, type Removed, registrationShape } from "../../../model/index.ts";
import { command, quiet } from "../command.ts";
import { type Outcome, Refusal } from "../outcome.ts";
import type { WriteTx } from "../tx.ts";
import { type CheckGiven, deleteCheck, ensureCheck, findCheck } from "./checks.ts";
import { fold } from "./keys.ts";
import { deleteNode, ensureNode, findNode, sameNode } from "./nodes.ts";
import { applyReapRemovals, bury, findRemoval } from "./removals.ts";
import { deleteService, ensureService, findService } from "./services.ts";

interface Named {
  readonly node: string;
  readonly serviceId: string;
  readonly checkId: string;
}
const named = { node: text, serviceId: text, checkId: text };

export const CATALOG_COMMANDS = {
  "catalog.register": command({ number: 5, since: 0, body: registrationShape, apply: quiet(applyRegister) }),
  /** With `serviceId` or `checkId` only that; with neither the node and all on it. */
  "catalog.deregister": command({ number: 6, since: 0, body: record<Named>(named), apply: quiet(applyDeregister) }),
  /** A service, or where `serviceId` is empty a check, that is to stay away (`removals.ts`); `at`: milliseconds since 1970. */
  "catalog.remove": command({ number: 13, since: 0, body: record<Named & { readonly at: number }>({ ...named, at: whole }), apply: quiet(applyRemove) }),
  /** `catalog.register` by the node's own agent, which brings back nothing that was removed. Gives what was not written. */
  "catalog.sync": command({
    number: 14,
    since: 0,
    body: record<Synced>({ registration: registrationShape, heeds: heedsShape }),
    apply: (tx, body): Outcome<Removed> => ({ kind: "done", value: applySync(tx, body) }),
  }),
  /** Forgets removals that are older, in milliseconds since 1970. */
  "catalog.reap": command({ number: 15, since: 0, body: record<{ readonly before: number }>({ before: whole }), apply: quiet(applyReapRemovals) }),
};

interface Synced {
  readonly registration: Registration;
  readonly heeds: RemovalCutoffs;
}

/** Sets a node, and a service and checks on it; what is there already as given moves no index. Consul api-docs, catalog: register. Throws `Refusal`. */
export function applyRegister(tx: WriteTx, { node, skipNodeUpdate, service, checks }: Registration): void {
  const old = findNode(tx.tables, node.node);
  if (old === undefined || (!skipNodeUpdate && !sameNode(old, node))) within("failed inserting node: ", "", () => ensureNode(tx, node));
  if (service !== undefined) within("failed inserting service: ", "", () => ensureService(tx, { ...STABLE_SHAPE, ...service, node: node.node }));
  for (const check of checks) registerCheck(tx, node.node, check);
}

/**
 * The same by the agent of the node, which says of a service and of checks which removals concern them: what was removed is not written, and told.
 * A check whose service was removed is not written either: the service is told.
 */
export function applySync(tx: WriteTx, { registration, heeds }: Synced): Removed {
  const { node, service, checks } = registration;
  const removalOf = (serviceId: string, checkId: string): Removal | undefined => findRemoval(tx.tables, { node: node.node, serviceId, checkId });
  const written = service !== undefined && !concerns(removalOf(service.id, ""), heeds.service, heeds.registered?.service);
  const services = new Set(service === undefined || written ? [] : [service.id]);
  const removedChecks: string[] = [];
  const left = checks.filter(({ checkId, serviceId }, at) => {
    const withIt = written && fold(service.id) === fold(serviceId);
    const orphaned = serviceId !== "" && !withIt && removalOf(serviceId, "") !== undefined;
    const removed = !orphaned && concerns(removalOf("", checkId), heeds.checks[at], heeds.registered?.checks[at]);
    if (orphaned) services.add(serviceId);
    if (removed) removedChecks.push(checkId);
    return !orphaned && !removed;
  });
  applyRegister(tx, { ...registration, service: written ? service : undefined, checks: left });
  return { services: [...services], checks: removedChecks };
}

function concerns(removal: Removal | undefined, heeds = 0, registered = 0): boolean {
  return removal !== undefined && removal.at > (removal.restored === true ? Math.max(heeds, registered) : heeds);
}

/** Removes a service or a check that is there, and keeps in mind that it was removed: the node's agent may not bring it back (`applySync`). */
export function applyRemove(tx: WriteTx, removal: Omit<Removal, "index">): void {
  const { node, serviceId, checkId } = removal;
  const found = serviceId === "" ? findCheck(tx.tables, node, checkId) : findService(tx.tables, node, serviceId);
  if (found === undefined) return;
  applyDeregister(tx, removal);
  bury(tx, { node, serviceId, checkId: serviceId === "" ? checkId : "", at: removal.at });
}

/** Removes a service or a check, or with neither the node and all on it. What is not there is fine. */
export function applyDeregister(tx: WriteTx, { node, serviceId, checkId }: Named): void {
  if (serviceId !== "") deleteService(tx, node, serviceId);
  else if (checkId !== "") deleteCheck(tx, node, checkId);
  else deleteNode(tx, node);
}

function registerCheck(tx: WriteTx, node: string, check: CheckGiven): void {
  if (check.node !== node) throw new Refusal(`check node ${goQuote(check.node)} does not match node ${goQuote(node)}`);
  within("failed inserting check: ", ` on node ${goQuote(node)}`, () => ensureCheck(tx, check));
}

function within(before: string, after: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    if (error instanceof Refusal) throw new Refusal(`${before}${error.message}${after}`, error.code);
    throw error;
  }
}
