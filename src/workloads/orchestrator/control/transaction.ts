import { diffTrees } from "../../../lib/util/collections/cow-diff.ts";
import { CowTree, type FrozenTree } from "../../../lib/util/collections/cow-tree.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { writeJson } from "../../../lib/util/json.ts";
import {
  DATA_WRITE,
  labelUpkeep,
  NEUTRAL_WRITE,
  type RowInput,
  type WriteLabel,
  type WriteOrigin,
} from "../../../model/index.ts";
import type { WorkloadChange, WorkloadRows, WorkloadTable } from "../../../model/workload/index.ts";
import {
  getVolumeLocalName,
  isTransferActive,
  type KeyAccess,
  type WorkloadPrivilege,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { listVolumeNodeIds } from "../../../server/state/index.ts";
import { isScaling } from "../plan/index.ts";
import { createBadRequestError, createOutOfSequenceError } from "./errors.ts";
import { grantsHostPrivileges } from "./host-privileges.ts";
import { MAX_SPEC_BYTES, MAX_TRANSACTION_ATTEMPTS } from "./limits.ts";

type Row = WorkloadRows[Exclude<WorkloadTable, "resources" | "certificates">];

/** Throws an error with code `permission-denied` unless the caller has the privilege. */
export type PrivilegeCheck = (privilege: WorkloadPrivilege) => void;

/** Collects the changes of one request, so that they are validated and written together. */
export class Transaction {
  readonly context: OrchestratorContext;
  /** The stored state at the start of the transaction. */
  readonly base: WorkloadStateView;
  readonly #stateGeneration: number | undefined;
  /** The changes by table and ID. A later change to a row replaces an earlier one. */
  readonly #changes = new Map<string, WorkloadChange>();
  /**
   * Overrides the store's index of names for the changed rows, by `nameKey`. The value is the row's
   * ID, or `undefined` if the row was removed.
   */
  readonly #names = new Map<string, string | undefined>();
  /** Copy-on-write copies of the tables that this transaction changed. */
  readonly #trees = new Map<WorkloadTable, CowTree<Row>>();
  /**
   * Changes that have not been applied to `#view` yet. They are applied lazily, because most
   * requests never read their own writes.
   */
  readonly #unapplied: WorkloadChange[] = [];
  readonly #commitHooks: (() => Promise<void>)[] = [];
  #view: WorkloadStateView;
  /** If set, the changes are validated and authorized, but not written. */
  isDryRun = false;
  /** Whether the changes count toward the quota as a client's, and not as the leader's own. */
  isForClient = true;
  /** Labels the leader's own changes. By default, new rows are upkeep of the cluster. */
  label: ((change: WorkloadChange) => WriteLabel) | undefined;

  constructor(context: OrchestratorContext) {
    this.context = context;
    this.base = context.view();
    this.#stateGeneration = context.stateGeneration?.();
    this.#view = {
      ...this.base,
      idOf: (table, name) => {
        const key = nameKey(table, name);
        return this.#names.has(key) ? this.#names.get(key) : this.base.idOf(table, name);
      },
      servicesOfPort: (port) =>
        this.#withChanges("services", this.base.servicesOfPort(port)).filter(({ spec, endpoint }) =>
          [...(spec.EndpointSpec?.Ports ?? []), ...endpoint.ports].some(
            ({ PublishedPort }) => PublishedPort === port,
          ),
        ),
      volumesWithPrefix: (prefix) =>
        this.#withChanges("volumes", this.base.volumesWithPrefix(prefix)).filter(({ spec }) =>
          spec.Name.toLowerCase().startsWith(prefix.toLowerCase()),
        ),
      volumesOfLocalName: (localName) =>
        this.#withChanges("volumes", this.base.volumesOfLocalName(localName)).filter(
          (row) => getVolumeLocalName(row) === localName,
        ),
      volumesOfNode: (nodeId) =>
        this.#withChanges("volumes", this.base.volumesOfNode(nodeId)).filter((row) =>
          listVolumeNodeIds(row).includes(nodeId),
        ),
      volumesOfService: (name) =>
        this.#withChanges("volumes", this.base.volumesOfService(name)).filter(
          ({ service }) => service === name,
        ),
      volumesInTransfer: () =>
        this.#withChanges("volumes", this.base.volumesInTransfer()).filter(isTransferActive),
    };
  }

  /**
   * The state including this transaction's changes. Changes to tasks and Kubernetes resources are
   * not reflected.
   */
  get view(): WorkloadStateView {
    for (const change of this.#unapplied.splice(0)) this.#applyToView(change);
    return this.#view;
  }

  get now(): number {
    return this.context.platform.clock.wall();
  }

  put<T extends WorkloadTable>(table: T, row: RowInput<WorkloadRows[T]>): void {
    const { id } = row as RowInput<Row>;
    const change = { table, seen: this.#getVersion(table, id), put: row } as WorkloadChange;
    checkMetadataSize(this.base, change);
    this.#add(id, change);
  }

  remove(table: WorkloadTable, id: string): void {
    this.#add(id, { table, seen: this.#getVersion(table, id), delete: id });
  }

  afterCommit(hook: () => Promise<void>): void {
    this.#commitHooks.push(hook);
  }

  /** Checks that the caller has the privileges that the changes grant. */
  authorize(checkPrivilege: PrivilegeCheck | undefined): void {
    const changes = [...this.#changes.values()];
    if (changes.some((change) => definesProgram(this.base, change)))
      this.context.checkMayRunWorkloads?.();
    if (changes.some((change) => grantsHostPrivileges(this, change))) checkPrivilege?.("host");
    for (const change of changes)
      for (const access of listAffectedKeyAccess(this.base, change)) checkPrivilege?.(access);
  }

  /** Writes all changes atomically. Returns false after a conflicting write or a restore. */
  async commit(origin: WriteOrigin): Promise<boolean> {
    if (this.isDryRun || this.#changes.size === 0) return true;
    // Restored rows keep their indexes, so a restore need not cause a conflict.
    if (this.context.stateGeneration?.() !== this.#stateGeneration) return false;
    const { conflicts } = await this.context.write([...this.#changes.values()], {
      atomic: true,
      origin,
      label: this.isForClient ? (change) => labelClientChange(this.base, change) : this.label,
    });
    if (conflicts.length > 0) return false;
    for (const hook of this.#commitHooks) await hook();
    return true;
  }

  #add(id: string, change: WorkloadChange): void {
    this.#changes.set(`${change.table} ${id}`, change);
    this.#unapplied.push(change);
  }

  /**
   * Returns the candidates for an index lookup, ordered by ID. The store's indexes do not cover
   * this transaction, so every row that it changed is added to the `stored` matches, and the rows
   * that it removed are dropped. The caller must filter the result again.
   */
  #withChanges<T extends "services" | "volumes">(
    table: T,
    stored: readonly WorkloadRows[T][],
  ): readonly WorkloadRows[T][] {
    const rows = this.view[table] as FrozenTree<WorkloadRows[T]>;
    const changed = [...diffTrees(this.base[table] as FrozenTree<WorkloadRows[T]>, rows)];
    const ids = new Set([...stored.map(({ id }) => id), ...changed.map(({ key }) => key)]);
    return [...ids].sort().flatMap((id) => rows.get(id) ?? []);
  }

  /** Returns the index that the stored row must still have at commit, or 0 if it is new. */
  #getVersion(table: WorkloadTable, id: string): number {
    const row = table === "clusters" ? this.base.cluster : this.base[table].get(id);
    return row?.modifyIndex ?? 0;
  }

  #applyToView(change: WorkloadChange): void {
    if (change.table === "tasks" || change.table === "resources" || change.table === "certificates")
      return;
    const metadata = { createIndex: 0, modifyIndex: change.seen ?? 0, createdAt: 0, updatedAt: 0 };
    if (change.table === "clusters") {
      if ("put" in change) this.#view = { ...this.#view, cluster: { ...metadata, ...change.put } };
      return;
    }
    const tree = this.#trees.get(change.table) ?? CowTree.from<Row>(this.base[change.table]);
    this.#trees.set(change.table, tree);
    if ("put" in change) {
      tree.set(change.put.id, { ...metadata, ...change.put });
      this.#names.set(nameKey(change.table, change.put.spec.Name), change.put.id);
    } else {
      const spec = tree.delete(change.delete)?.spec ?? {};
      if ("Name" in spec) this.#names.set(nameKey(change.table, String(spec.Name)), undefined);
    }
    this.#view = { ...this.#view, [change.table]: tree.freeze() };
  }
}

/**
 * Runs `decide` and commits its changes, with its result as the response in the origin's receipt.
 * After a conflict, runs it again on the new state.
 */
export async function runTransaction<T>(
  context: OrchestratorContext,
  origin: WriteOrigin,
  checkPrivilege: PrivilegeCheck | undefined,
  decide: (tx: Transaction) => T | Promise<T>,
): Promise<T> {
  for (let attempt = 0; attempt < MAX_TRANSACTION_ATTEMPTS; attempt++) {
    const tx = new Transaction(context);
    const result = await decide(tx);
    tx.authorize(checkPrivilege);
    if (await tx.commit(origin.withNote({ response: result }))) return result;
  }
  throw createOutOfSequenceError();
}

/** Reports whether a change creates a service, or changes what its tasks run. */
function definesProgram(view: WorkloadStateView, change: WorkloadChange): boolean {
  if (change.table !== "services" || !("put" in change)) return false;
  const before = view.services.get(change.put.id)?.spec.TaskTemplate;
  return !deepEqual(change.put.spec.TaskTemplate, before);
}

/** Lists the grants, before and after a change, of a service whose tasks it redefines. */
function listAffectedKeyAccess(view: WorkloadStateView, change: WorkloadChange): KeyAccess[] {
  if (change.table !== "services" || !("put" in change)) return [];
  const specs = [change.put.spec, view.services.get(change.put.id)?.spec];
  const grants = specs.flatMap((spec) => spec?.TaskTemplate.KeyAccess ?? []);
  // Templates copy the service's labels into the tasks.
  const [after, before] = specs.map((spec) => [spec?.TaskTemplate, spec?.Labels]);
  return grants.length === 0 || deepEqual(after, before) ? [] : grants;
}

function labelClientChange(view: WorkloadStateView, change: WorkloadChange): WriteLabel {
  if ("delete" in change || change.table === "resources" || change.table === "certificates")
    return DATA_WRITE;
  const { table, put } = change;
  if (table === "clusters" || table === "nodes") return labelUpkeep("cluster", table);
  const old = view[table].get(put.id);
  if (old === undefined) return table === "tasks" ? labelUpkeep("workloads", table) : DATA_WRITE;
  const service = view.services.get(put.id);
  const isScaled =
    table === "services" && service !== undefined && isScaling(put.spec, service.spec);
  // Tasks, transfers and backups record their progress outside the spec.
  return isScaled || deepEqual(put.spec, old.spec)
    ? NEUTRAL_WRITE
    : labelUpkeep("edits", "", put.id);
}

function nameKey(table: WorkloadTable, name = ""): string {
  return `${table} ${name.toLowerCase()}`;
}

/**
 * Rejects a new or edited spec whose labels and options are too large. The size of a service spec
 * and the size of secret and config data are checked separately.
 */
function checkMetadataSize(view: WorkloadStateView, change: WorkloadChange): void {
  if (!("put" in change) || change.table === "services" || change.table === "tasks") return;
  if (change.table === "resources" || change.table === "certificates") return;
  const { id, spec } = change.put;
  const stored = change.table === "clusters" ? view.cluster : view[change.table].get(id);
  if (deepEqual(stored?.spec, spec)) return;
  const size = Buffer.byteLength(writeJson({ ...spec, Data: "", Entries: {} } as never));
  if (size > MAX_SPEC_BYTES)
    throw createBadRequestError(
      `labels and options take ${size} bytes, but at most ${MAX_SPEC_BYTES} are allowed`,
    );
}
