import { pause } from "../../lib/platform/index.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { asPromise } from "../../lib/util/later.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { AclChange, AclReplication, AclRows, Backend } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { writeAcl } from "../endpoints/acl/write.ts";
import { aclReplicationPauseMs, aclReplicationRetryMs } from "../limits.ts";
import type { DatacentersPort } from "../ports.ts";

type Replicated = "aclPolicies" | "aclRoles" | "aclTokens";
const TABLES: readonly Replicated[] = ["aclPolicies", "aclRoles", "aclTokens"];
type Row = AclRows[Replicated];

/** Copies policies, roles and global tokens from the primary datacenter, and knows how that goes. `acl.enable_token_replication`. */
export class AclReplicator {
  readonly #context: ServerContext;
  readonly #datacenters: DatacentersPort | undefined;
  readonly #indexes = new Map<Replicated, number>();
  #runs = false;
  #lastSuccess = 0;
  #lastError = 0;

  constructor(context: ServerContext, datacenters: DatacentersPort | undefined) {
    this.#context = context;
    this.#datacenters = datacenters;
  }

  /** Where policies, roles and global tokens are written; `undefined`: here. Throws `unknown-datacenter` when no server of it is known. */
  get primary(): Backend | undefined {
    const { primary } = this.#context.access.settings;
    return primary === undefined ? undefined : this.#datacenters?.of(primary);
  }

  get status(): AclReplication {
    const [policies = 0, roles = 0, tokens = 0] = TABLES.map((table) => this.#indexes.get(table));
    const { primary: source = "" } = this.#context.access.settings;
    return { source, running: this.#runs, indexes: { policies, roles, tokens }, lastSuccess: this.#lastSuccess, lastError: this.#lastError };
  }

  /** Ends with the term. */
  start(term: Scope): void {
    const { enabled, primary } = this.#context.access.settings;
    if (!enabled || primary === undefined) return;
    this.#runs = true;
    term.defer(() => {
      this.#runs = false;
    });
    for (const table of TABLES) term.spawn(`replication of ${table}`, (signal) => this.#follow(table, signal));
  }

  async #follow(table: Replicated, signal: AbortSignal): Promise<void> {
    const { platform, logger } = this.#context;
    let told = "";
    for (let minIndex = 0; !signal.aborted; ) {
      try {
        const { rows, index } = await this.#read(table, { minIndex, signal });
        if (signal.aborted) return;
        await this.#takeOver(table, rows);
        minIndex = index;
        this.#indexes.set(table, index);
        this.#lastSuccess = platform.clock.wall();
        told = "";
        await pause(platform.clock, aclReplicationPauseMs, signal);
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        this.#lastError = platform.clock.wall();
        if (told !== error.message) logger.warn("Cannot replicate access control from the primary datacenter", { table, error: messageOf(error) });
        told = error.message;
        await pause(platform.clock, aclReplicationRetryMs, signal);
      }
    }
  }

  /** Everything of a table that is the same in all datacenters, as soon as something has changed. */
  async #read(
    table: Replicated,
    { minIndex, signal }: { readonly minIndex: number; readonly signal: AbortSignal },
  ): Promise<{ readonly rows: readonly Row[]; readonly index: number }> {
    const { primary } = this;
    if (primary === undefined) throw new KvorumError("unavailable", "The primary datacenter is not known");
    const token = this.#context.access.settings.replicationToken?.() ?? "";
    const options = { datacenter: "", token, consistency: "default", maxStaleMs: undefined, minIndex, maxWaitMs: 0, filter: "" } as const;
    const { value, meta } = await asPromise(() =>
      primary.call("Acl.Read", { table, by: "all", of: "", options }, (cancel) => signal.addEventListener("abort", cancel, { once: true })),
    );
    const rows = (value.rows[table] ?? []) as readonly Row[];
    if (rows.some((row) => "secretId" in row && row.secretId === "<hidden>"))
      throw new KvorumError("permission-denied", "The replication token needs acl:write to read tokens");
    return { rows: rows.filter(isGlobal), index: meta.index };
  }

  /** Makes our rows those of the primary. What was only valid here stays. */
  async #takeOver(table: Replicated, wanted: readonly Row[]): Promise<void> {
    const own = new Map((this.#context.state.acl.list(table).value as readonly Row[]).filter(isGlobal).map((row) => [row.id, row]));
    const ids = new Set(wanted.map(({ id }) => id));
    const gone = [...own.values()].filter(({ id }) => !ids.has(id)).map(({ id, modifyIndex }) => ({ table, seen: modifyIndex, delete: id }));
    const changed = wanted.flatMap((row) => {
      const before = own.get(row.id);
      return before !== undefined && deepEqual(contentOf(before), contentOf(row)) ? [] : [{ table, seen: before?.modifyIndex ?? 0, put: contentOf(row) }];
    });
    // Names and secrets that are taken are given up first. Each row is of the table that it stands beside.
    if (gone.length + changed.length > 0) await writeAcl(this.#context, [...gone, ...changed] as readonly AclChange[]);
  }
}

function isGlobal(row: Row): boolean {
  return !("local" in row && row.local);
}

function contentOf({ createIndex: _, modifyIndex: _m, createdAt: _c, updatedAt: _u, ...content }: Row): object {
  return content;
}
