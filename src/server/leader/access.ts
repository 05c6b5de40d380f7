import { sleepUnlessAborted, TimeSlicer, WallClockMonitor } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { type AclChange, ANONYMOUS_SECRET, ANONYMOUS_TOKEN_ID } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { buildManagementToken } from "../endpoints/acl/bootstrap.ts";
import { listMissingBuiltInPolicies } from "../endpoints/acl/built-in-policies.ts";
import { allocateTokenIds } from "../endpoints/acl/tokens.ts";
import { writeAcl, writeAclInBatches } from "../endpoints/acl/write.ts";
import { TOKEN_EXPIRY_CONFIRMATION_MS, TOKEN_GC_INTERVAL_MS } from "../limits.ts";
import { StaleTokenFinder } from "./stale-tokens.ts";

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
  term.spawn("token cleanup", async () => {
    while (!term.closed) {
      await sleepUnlessAborted(clock, TOKEN_GC_INTERVAL_MS, term.signal);
      if (term.closed) return;
      await deleteStaleTokens().catch((error: unknown) => {
        crashOnBug(error);
        context.logger.warn("Failed to delete expired or orphaned tokens", {
          error: getErrorMessage(error),
        });
      });
    }
  });
}

async function createBuiltins(context: ServerContext, isAfterRestore: boolean): Promise<void> {
  const { acl } = context.state;
  const { masterToken } = context.access.settings;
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
  if (changes.length > 0) await writeAcl(context, changes);
}
