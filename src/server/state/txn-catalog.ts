import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { type CatalogNode, getUuidError, type TxnResult } from "../../model/index.ts";
import { CommandRejectedError } from "./outcome.ts";
import { removeAutomatically } from "./tables/automatic-removal.ts";
import { type CatalogCheckInput, deleteCheck, ensureCheck, findCheck } from "./tables/checks.ts";
import {
  type CatalogNodeInput,
  deleteNode,
  ensureNode,
  findNode,
  findNodeById,
} from "./tables/nodes.ts";
import { applyDeregisterWithTombstone } from "./tables/register.ts";
import {
  type CatalogServiceInput,
  deleteService,
  ensureService,
  findService,
} from "./tables/services.ts";
import type { WriteTx } from "./tx.ts";

/** The node, service or check that a transaction operation targets. */
export interface TxnTarget {
  /** The target's kind and name, for error messages. */
  readonly what: string;
  /**
   * If true, a `cas` operation that passes its index check reports no error, even if the store then
   * rejects the write.
   */
  readonly hidesErrors: boolean;
  /** Returns the result of a `get` operation. */
  find(): { readonly result: TxnResult } | undefined;
  /**
   * Returns the stored row, whose `modifyIndex` is compared with the index in a check-and-set
   * operation.
   */
  stored(): { readonly modifyIndex: number } | undefined;
  put(): void;
  remove(): void;
}

/**
 * Builds the target of a node operation. As in Consul, reads look up the node by ID if one is
 * provided, but index checks and deletions look it up by name.
 */
export function createTxnNodeTarget(tx: WriteTx, input: CatalogNodeInput): TxnTarget {
  const find = (): CatalogNode | undefined =>
    input.id === "" ? findNode(tx.tables, input.node) : nodeById(tx, input.id);
  return {
    what: `node ${quoteGoString(input.node)}`,
    hidesErrors: true,
    find: () => wrap(find(), (node) => ({ kind: "node", node })),
    stored: () => findNode(tx.tables, input.node),
    put: () => ensureNode(tx, input),
    remove: () => tx.defer(deleteNode(tx, input.node)),
  };
}

export function createTxnServiceTarget(
  tx: WriteTx,
  input: CatalogServiceInput,
  removedAt: number | undefined,
  isExpired = false,
): TxnTarget {
  const find = () => findService(tx.tables, input.node, input.id);
  return {
    hidesErrors: false,
    what: `service ${quoteGoString(input.id)} on node ${quoteGoString(input.node)}`,
    find: () => wrap(find(), (service) => ({ kind: "service", service })),
    stored: find,
    put: () => ensureService(tx, input),
    remove: () => {
      // An empty ID would select the whole node.
      if (isExpired && input.id !== "")
        tx.defer(removeAutomatically(tx, { node: input.node, serviceId: input.id }, "expired"));
      else if (removedAt === undefined) tx.defer(deleteService(tx, input.node, input.id));
      else
        applyDeregisterWithTombstone(tx, {
          node: input.node,
          serviceId: input.id,
          checkId: "",
          at: removedAt,
        });
    },
  };
}

export function createTxnCheckTarget(
  tx: WriteTx,
  input: CatalogCheckInput,
  removedAt: number | undefined,
): TxnTarget {
  const find = () => findCheck(tx.tables, input.node, input.checkId);
  return {
    hidesErrors: true,
    what: `check ${quoteGoString(input.checkId)} on node ${quoteGoString(input.node)}`,
    find: () => wrap(find(), (check) => ({ kind: "check", check })),
    stored: find,
    put: () => ensureCheck(tx, input),
    remove: () => {
      if (removedAt === undefined) deleteCheck(tx, input.node, input.checkId);
      else
        applyDeregisterWithTombstone(tx, {
          node: input.node,
          serviceId: "",
          checkId: input.checkId,
          at: removedAt,
        });
    },
  };
}

function nodeById(tx: WriteTx, id: string): CatalogNode | undefined {
  const problem = getUuidError(id);
  if (problem !== undefined)
    throw new CommandRejectedError(`node lookup by ID failed, wrong UUID: ${problem} for '${id}'`);
  return findNodeById(tx.tables, id);
}

function wrap<T>(
  row: T | undefined,
  result: (row: T) => TxnResult,
): { readonly result: TxnResult } | undefined {
  return row === undefined ? undefined : { result: result(row) };
}
