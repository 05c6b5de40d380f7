import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { asPromise } from "../../lib/util/maybe-async.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { AclChange, AclReplicationStatus, AclRows, RpcBackend } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { writeAcl } from "../endpoints/acl/write.ts";
import type { DatacenterRouter } from "../interfaces.ts";
import { ACL_REPLICATION_DELAY_MS, ACL_REPLICATION_RETRY_MS } from "../limits.ts";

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
    let lastLoggedError = "";
    for (let minIndex = 0; !signal.aborted; ) {
      try {
        const { rows, index } = await this.#read(table, { minIndex, signal });
        if (signal.aborted) return;
        await this.#reconcile(table, rows);
        minIndex = index;
        this.#indexes.set(table, index);
        this.#lastSuccess = platform.clock.wall();
        lastLoggedError = "";
        await sleepUnlessAborted(platform.clock, ACL_REPLICATION_DELAY_MS, signal);
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        this.#lastError = platform.clock.wall();
        if (lastLoggedError !== error.message)
          logger.warn("Failed to replicate ACLs from the primary datacenter", {
            table,
            error: getErrorMessage(error),
          });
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
    const options = {
      datacenter: "",
      token,
      consistency: "default",
      maxStaleMs: undefined,
      minIndex,
      maxWaitMs: 0,
      filter: "",
    } as const;
    const { value, meta } = await asPromise(() =>
      primary.call("Acl.Read", { table, by: "all", of: "", options }, (cancel) =>
        signal.addEventListener("abort", cancel, { once: true }),
      ),
    );
    const rows = (value.rows[table] ?? []) as readonly Row[];
    if (rows.some((row) => "secretId" in row && row.secretId === "<hidden>"))
      throw new KvorumError(
        "permission-denied",
        "The replication token needs acl:write to read tokens",
      );
    return { rows: rows.filter(isGlobal), index: meta.index };
  }

  /** Replaces the local copy of the global rows with the primary's. Local tokens are unaffected. */
  async #reconcile(table: Replicated, wanted: readonly Row[]): Promise<void> {
    const localRows = new Map(
      (this.#context.state.acl.list(table).value as readonly Row[])
        .filter(isGlobal)
        .map((row) => [row.id, row]),
    );
    const ids = new Set(wanted.map(({ id }) => id));
    const deletions = [...localRows.values()]
      .filter(({ id }) => !ids.has(id))
      .map(({ id, modifyIndex }) => ({ table, seen: modifyIndex, delete: id }));
    const changed = wanted.flatMap((row) => {
      const before = localRows.get(row.id);
      return before !== undefined && deepEqual(omitMetadata(before), omitMetadata(row))
        ? []
        : [{ table, seen: before?.modifyIndex ?? 0, put: omitMetadata(row) }];
    });
    // Delete first, to free names and secrets for reuse. The cast is safe because every row belongs
    // to `table`.
    if (deletions.length + changed.length > 0)
      await writeAcl(this.#context, [...deletions, ...changed] as readonly AclChange[]);
  }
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
