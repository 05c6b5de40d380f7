import { sleepUnlessAborted, TimeSlicer, WallClockMonitor } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { diffTrees } from "../../lib/util/collections/cow-diff.ts";
import { CowTree, type FrozenTree } from "../../lib/util/collections/cow-tree.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { isInFuture } from "../../lib/util/wall-time.ts";
import {
  type AclChange,
  type AclTokenRow,
  ANONYMOUS_SECRET,
  ANONYMOUS_TOKEN_ID,
  SAFE_TO_REPEAT,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { buildManagementToken } from "../endpoints/acl/bootstrap.ts";
import { listMissingBuiltInPolicies } from "../endpoints/acl/built-in-policies.ts";
import { allocateTokenIds } from "../endpoints/acl/tokens.ts";
import { writeAcl, writeAclInBatches } from "../endpoints/acl/write.ts";
import { TOKEN_EXPIRY_CONFIRMATION_MS, TOKEN_GC_INTERVAL_MS } from "../limits.ts";
import type { StateStore } from "../state/index.ts";

/** The settings of the servers that have created their founding token. */
const foundedClusters = new WeakSet<ServerContext["access"]["settings"]>();

/**
 * Creates the built-in policies and tokens, then periodically deletes expired tokens and tokens of
 * removed nodes.
 */
export async function startAclMaintenance(
  context: ServerContext,
  term: Scope,
  isAfterRestore: boolean,
): Promise<void> {
  if (!context.access.settings.enabled) return;
  await createBuiltins(context, isAfterRestore);
  const { clock } = context.platform;
  const wallClock = new WallClockMonitor(clock);
  const finder = new StaleTokenFinder(context.state);
  const deleteStaleTokens = async (): Promise<void> => {
    const slices = new TimeSlicer(clock, { kind: "job", name: "token cleanup" });
    const isOver = wallClock.createExpiryTest(TOKEN_EXPIRY_CONFIRMATION_MS);
    const changes = await slices.drive(finder.find(clock.wall(), isOver));
    await writeAclInBatches(context, changes, term.signal);
  };
  const job = term.use(context.platform.jobs.add({ name: "token cleanup" }));
  term.spawn("token cleanup", async () => {
    while (!term.closed) {
      await sleepUnlessAborted(clock, TOKEN_GC_INTERVAL_MS, term.signal);
      if (term.closed) return;
      await job.run(deleteStaleTokens).catch((error: unknown) => {
        crashOnBug(error);
        context.logger.warn("Failed to delete expired or orphaned tokens", { error });
      });
    }
  });
}

async function createBuiltins(context: ServerContext, isAfterRestore: boolean): Promise<void> {
  const { acl } = context.state;
  const { settings } = context.access;
  const masterToken = foundedClusters.has(settings) ? undefined : settings.masterToken;
  // Do not add built-in policies after a restore, so that the policies match the snapshot exactly
  // and an operator can compare them with the source. The next ACL write or leader adds them.
  const keepsPolicies = isAfterRestore && acl.list("aclPolicies").value.length > 0;
  const changes: AclChange[] = keepsPolicies ? [] : listMissingBuiltInPolicies(context);
  if (masterToken !== undefined && acl.getByName("aclTokens", masterToken).value === undefined) {
    changes.push(
      buildManagementToken({ ...allocateTokenIds(context), secretId: masterToken }, "Master Token"),
    );
  }
  if (acl.get("aclTokens", ANONYMOUS_TOKEN_ID).value === undefined) {
    const defaults = {
      policies: [],
      serviceIdentities: [],
      nodeIdentities: [],
      roles: [],
      authMethod: "",
      expiresAt: undefined,
      legacyRules: "",
    };
    const put = {
      ...defaults,
      id: ANONYMOUS_TOKEN_ID,
      secretId: ANONYMOUS_SECRET,
      description: "Anonymous Token",
      local: false,
      legacyType: "",
    } as const;
    changes.push({ table: "aclTokens", seen: 0, put });
  }
  if (changes.length > 0) await writeAcl(context, SAFE_TO_REPEAT, changes);
  if (settings.isFoundingToken === true) foundedClusters.add(settings);
}

/**
 * Finds expired tokens and tokens of removed nodes. It follows the changes to the token table, so a
 * pass does not scan the table.
 */
export class StaleTokenFinder {
  readonly #state: StateStore;
  readonly #expiring = new Map<string, AclTokenRow>();
  readonly #nodeTokens = new Map<string, AclTokenRow>();
  #indexed: FrozenTree<AclTokenRow> = new CowTree<AclTokenRow>().freeze();
  /** No token expires before this Unix time in milliseconds. */
  #earliestExpiry = Number.POSITIVE_INFINITY;
  /** No expiring token was created after this Unix time in milliseconds. */
  #latestCreation = 0;

  constructor(state: StateStore) {
    this.#state = state;
  }

  /**
   * Returns the changes that delete the stale tokens. Yields after examining each token.
   * `isOver` confirms that a token's lifetime has passed, in case a clock is or was wrong.
   */
  *find(
    now: number,
    isOver = (_createdAt: number, expiresAt: number): boolean => expiresAt <= now,
  ): Generator<void, readonly AclChange[]> {
    yield* this.#indexChanges();
    const stale = new Set<AclTokenRow>();
    if (this.#earliestExpiry <= now || isInFuture(this.#latestCreation, now)) {
      this.#earliestExpiry = Number.POSITIVE_INFINITY;
      this.#latestCreation = 0;
      for (const token of this.#expiring.values()) {
        const { expiresAt = Number.POSITIVE_INFINITY } = token;
        if (isOver(token.createdAt, expiresAt)) stale.add(token);
        this.#latestCreation = Math.max(this.#latestCreation, token.createdAt);
        this.#earliestExpiry = Math.min(this.#earliestExpiry, expiresAt);
        yield;
      }
    }
    for (const token of this.#nodeTokens.values()) {
      const { nodes } = this.#state.tables.objects.rows;
      if (nodes.get(token.swarmNode ?? "") === undefined) stale.add(token);
      yield;
    }
    return Array.from(stale, ({ id, modifyIndex }) => ({
      table: "aclTokens",
      seen: modifyIndex,
      delete: id,
    }));
  }

  *#indexChanges(): Generator<void> {
    const tokens = this.#state.tables.objects.rows.aclTokens.freeze();
    for (const { key, after: token } of diffTrees(this.#indexed, tokens)) {
      this.#expiring.delete(key);
      this.#nodeTokens.delete(key);
      if (token?.swarmNode !== undefined) this.#nodeTokens.set(key, token);
      if (token?.expiresAt !== undefined) {
        this.#expiring.set(key, token);
        this.#earliestExpiry = Math.min(this.#earliestExpiry, token.expiresAt);
        this.#latestCreation = Math.max(this.#latestCreation, token.createdAt);
      }
      yield;
    }
    this.#indexed = tokens;
  }
}
