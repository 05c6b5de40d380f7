import { pause } from "../../lib/platform/index.ts";
import { passBugs } from "../../lib/util/assert.ts";
import { messageOf } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { type AclChange, ANONYMOUS_SECRET, ANONYMOUS_TOKEN_ID, MANAGEMENT_POLICY_ID } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { managementToken } from "../endpoints/acl/bootstrap.ts";
import { newIds } from "../endpoints/acl/tokens.ts";
import { writeAcl } from "../endpoints/acl/write.ts";
import { lostNodeTokens } from "../endpoints/node-tokens.ts";
import { expiredTokensLookMs } from "../limits.ts";

/** As Consul has them; clients compare the text. */
const MANAGEMENT_RULES = `
acl = "write"
${["agent", "event", "key"].map(everything).join("\n")}
keyring = "write"
${everything("node")}
operator = "write"
${everything("query")}
service_prefix "" {
	policy = "write"
	intentions = "write"
}
${everything("session")}`;

/** Makes what is always there, and removes tokens that have expired or whose nodes were removed. */
export async function keepAccess(context: ServerContext, term: Scope): Promise<void> {
  if (!context.access.settings.enabled) return;
  await found(context);
  const { clock } = context.platform;
  term.spawn("old tokens", async () => {
    while (!term.closed) {
      await pause(clock, expiredTokensLookMs, term.signal);
      await removeOld(context).catch((error: unknown) => {
        passBugs(error);
        context.logger.warn("Cannot remove old tokens", { error: messageOf(error) });
      });
    }
  });
}

async function found(context: ServerContext): Promise<void> {
  const { acl } = context.state;
  const { masterToken } = context.access.settings;
  const changes: AclChange[] = [];
  if (acl.get("aclPolicies", MANAGEMENT_POLICY_ID).value === undefined) {
    const put = { id: MANAGEMENT_POLICY_ID, name: "global-management", description: "Builtin Policy that grants unlimited access" };
    changes.push({ table: "aclPolicies", seen: 0, put: { ...put, rules: MANAGEMENT_RULES, datacenters: [] } });
  }
  if (masterToken !== undefined && acl.named("aclTokens", masterToken).value === undefined) {
    changes.push(managementToken({ ...newIds(context), secretId: masterToken }, "Master Token"));
  }
  if (acl.get("aclTokens", ANONYMOUS_TOKEN_ID).value === undefined) {
    const nothing = { policies: [], serviceIdentities: [], nodeIdentities: [], roles: [], authMethod: "", expiresAt: undefined, legacyRules: "" };
    const put = { ...nothing, id: ANONYMOUS_TOKEN_ID, secretId: ANONYMOUS_SECRET, description: "Anonymous Token", local: false, legacyType: "" } as const;
    changes.push({ table: "aclTokens", seen: 0, put });
  }
  if (changes.length > 0) await writeAcl(context, changes);
}

async function removeOld(context: ServerContext): Promise<void> {
  const now = context.platform.clock.wall();
  const expired = context.state.acl.list("aclTokens").value.filter(({ expiresAt }) => expiresAt !== undefined && expiresAt <= now);
  const changes = [...expired.map(({ id, modifyIndex }) => ({ table: "aclTokens" as const, seen: modifyIndex, delete: id })), ...lostNodeTokens(context.state)];
  if (changes.length > 0) await writeAcl(context, changes);
}

function everything(resource: string): string {
  return `${resource}_prefix "" {\n\tpolicy = "write"\n}`;
}
