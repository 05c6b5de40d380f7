import { sleepUnlessAborted, TimeSlicer } from "../../lib/platform/index.ts";
import { asPromise } from "../../lib/util/async/maybe-async.ts";
import type { FrozenTree } from "../../lib/util/collections/cow-tree.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  type AclChange,
  type AclReplicationStatus,
  type AclRows,
  DEFAULT_READ_OPTIONS,
  type RpcBackend,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { writeAclInBatches } from "../endpoints/acl/write.ts";
import type { DatacenterRouter } from "../interfaces.ts";

/**
 * The delay before the next ACL replication round, and the retry delay after a failure. As in
 * Consul, replication runs at most once per second, which batches changes.
 */
const ACL_REPLICATION_DELAY_MS = 1_000;
const ACL_REPLICATION_RETRY_MS = 5_000;

type Replicated = "aclPolicies" | "aclRoles" | "aclTokens";
const TABLES: readonly Replicated[] = ["aclPolicies", "aclRoles", "aclTokens"];
type Row = AclRows[Replicated];

/**
 * Replicates policies, roles and global tokens from the primary datacenter and tracks replication
 * status (`acl.enable_token_replication`).
 */
export class AclReplicator {
  readonly #context: ServerContext;
  readonly #datacenters: DatacenterRouter | undefined;
  readonly #indexes = new Map<Replicated, number>();
  #isRunning = false;
  #lastSuccess = 0;
  #lastError = 0;

  constructor(context: ServerContext, datacenters: DatacenterRouter | undefined) {
    this.#context = context;
    this.#datacenters = datacenters;
  }

  /**
   * The primary datacenter's backend, or `undefined` if ACL writes are local. Throws an error with
   * code `unknown-datacenter` if none of its servers is known.
   */
  get primary(): RpcBackend | undefined {
    const { primary } = this.#context.access.settings;
    return primary === undefined ? undefined : this.#datacenters?.of(primary);
  }

  get status(): AclReplicationStatus {
    const [policies = 0, roles = 0, tokens = 0] = TABLES.map((table) => this.#indexes.get(table));
    const { primary: source = "" } = this.#context.access.settings;
    return {
      source,
      running: this.#isRunning,
      indexes: { policies, roles, tokens },
      lastSuccess: this.#lastSuccess,
      lastError: this.#lastError,
    };
  }

  /** Starts replication, which stops when the leadership term ends. */
  start(term: Scope): void {
    const { enabled, primary } = this.#context.access.settings;
    if (!enabled || primary === undefined) return;
    this.#isRunning = true;
    term.defer(() => {
      this.#isRunning = false;
    });
    for (const table of TABLES)
      term.spawn(`replication of ${table}`, (signal) => this.#replicate(table, signal));
  }

  async #replicate(table: Replicated, signal: AbortSignal): Promise<void> {
    const { platform, logger } = this.#context;
    const job = platform.jobs.add({ name: `replication of ${table}`, isBlocking: true, signal });
    let lastLoggedError = "";
    for (let minIndex = 0; !signal.aborted; ) {
      try {
        const index = await job.run(async () => {
          const read = await this.#read(table, { minIndex, signal });
          if (!signal.aborted) await this.#reconcile(table, read.rows, signal);
          return read.index;
        });
        if (signal.aborted) return;
        minIndex = index;
        this.#indexes.set(table, index);
        this.#lastSuccess = platform.clock.wall();
        lastLoggedError = "";
        await sleepUnlessAborted(platform.clock, ACL_REPLICATION_DELAY_MS, signal);
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        this.#lastError = platform.clock.wall();
        if (lastLoggedError !== error.message)
          logger.warn("Failed to replicate ACLs from the primary datacenter", { table, error });
        lastLoggedError = error.message;
        await sleepUnlessAborted(platform.clock, ACL_REPLICATION_RETRY_MS, signal);
      }
    }
  }

  /** Reads a table's global rows from the primary datacenter with a blocking query. */
  async #read(
    table: Replicated,
    { minIndex, signal }: { readonly minIndex: number; readonly signal: AbortSignal },
  ): Promise<{ readonly rows: readonly Row[]; readonly index: number }> {
    const { primary } = this;
    if (primary === undefined)
      throw new KvorumError("unavailable", "The primary datacenter is not known");
    const token = this.#context.access.settings.replicationToken?.() ?? "";
    const options = { ...DEFAULT_READ_OPTIONS, token, minIndex };
    let cancelRead: (() => void) | undefined;
    const onAbort = (): void => cancelRead?.();
    signal.addEventListener("abort", onAbort);
    const { value, meta } = await asPromise(() =>
      primary.call("Acl.Read", { table, by: "all", of: "", options }, (cancel) => {
        cancelRead = cancel;
      }),
    ).finally(() => signal.removeEventListener("abort", onAbort));
    const rows = (value.rows[table] ?? []) as readonly Row[];
    if (rows.some((row) => "secretId" in row && row.secretId === "<hidden>"))
      throw new KvorumError(
        "permission-denied",
        "The replication token needs acl:write to read tokens",
      );
    return { rows: rows.filter(isGlobal), index: meta.index };
  }

  /** Replaces the local copy of the global rows with the primary's. Local tokens are unaffected. */
  async #reconcile(table: Replicated, wanted: readonly Row[], signal: AbortSignal): Promise<void> {
    const { state, platform } = this.#context;
    const local = state.tables.objects.rows[table].freeze() as FrozenTree<Row>;
    const slices = new TimeSlicer(platform.clock, { kind: "job", name: "ACL replication" });
    const changes = await slices.drive(listDifferences(table, local, wanted));
    await writeAclInBatches(this.#context, changes, signal);
  }
}

/** Returns the changes that make the local global rows equal `wanted`. Yields after each row. */
function* listDifferences(
  table: Replicated,
  local: FrozenTree<Row>,
  wanted: readonly Row[],
): Generator<void, readonly AclChange[]> {
  const wantedIds = new Set<string>();
  const puts: AclChange[] = [];
  for (const row of wanted) {
    wantedIds.add(row.id);
    const found = local.get(row.id);
    const before = found !== undefined && isGlobal(found) ? found : undefined;
    const put = omitMetadata(row);
    // The cast is safe because every row belongs to `table`.
    if (before === undefined || !deepEqual(omitMetadata(before), put))
      puts.push({ table, seen: before?.modifyIndex ?? 0, put } as AclChange);
    yield;
  }
  const deletions: AclChange[] = [];
  for (const [id, row] of local.entries()) {
    if (isGlobal(row) && !wantedIds.has(id))
      deletions.push({ table, seen: row.modifyIndex, delete: id });
    yield;
  }
  // Delete first, to free names and secrets for reuse.
  return [...deletions, ...puts];
}

function isGlobal(row: Row): boolean {
  return !("local" in row && row.local);
}

function omitMetadata({
  createIndex: _,
  modifyIndex: _m,
  createdAt: _c,
  updatedAt: _u,
  ...content
}: Row): object {
  return content;
}
