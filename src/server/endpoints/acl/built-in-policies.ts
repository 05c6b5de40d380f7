import {
  type AclChange,
  type AclPolicyRow,
  MANAGEMENT_POLICY_ID,
  NEUTRAL_WRITE,
  READ_ONLY_POLICY_ID,
  type RowInput,
  SAFE_TO_REPEAT,
} from "../../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../../context.ts";

/** Returns rules that grant `access` to everything. Clients compare the text with Consul's. */
function formatGlobalRules(access: "read" | "write", extraResources: readonly string[]): string {
  const unnamed = (resource: string): string => `${resource} = "${access}"`;
  const named = (resource: string): string => `${resource}_prefix "" {\n\t${unnamed("policy")}\n}`;
  return [
    "",
    unnamed("acl"),
    ...["agent", "event", "key"].map(named),
    unnamed("keyring"),
    named("node"),
    ...["operator", ...extraResources].map(unnamed),
    named("query"),
    `service_prefix "" {\n\t${unnamed("policy")}\n\t${unnamed("intentions")}\n}`,
    named("session"),
  ].join("\n");
}

/** The policies that the leader creates, by ID. They can be renamed, but not changed or deleted. */
export const BUILT_IN_POLICIES: ReadonlyMap<string, RowInput<AclPolicyRow>> = new Map(
  [
    {
      id: MANAGEMENT_POLICY_ID,
      name: "global-management",
      description: "Builtin Policy that grants unlimited access",
      rules: formatGlobalRules("write", []),
      datacenters: [],
    },
    {
      id: READ_ONLY_POLICY_ID,
      name: "builtin/global-read-only",
      description: "Builtin Policy that grants unlimited read-only access to all components",
      rules: formatGlobalRules("read", ["mesh", "peering"]),
      datacenters: [],
    },
  ].map((policy) => [policy.id, policy]),
);

/** Creates the built-in policies that a restored snapshot lacks. Concurrent calls are safe. */
export async function createMissingBuiltInPolicies(context: ServerContext): Promise<void> {
  const changes = listMissingBuiltInPolicies(context);
  if (changes.length === 0) return;
  const at = context.platform.clock.wall();
  unwrapWriteOutcome(
    await propose(
      context,
      "acl.write",
      { changes, whole: false, at },
      SAFE_TO_REPEAT,
      NEUTRAL_WRITE,
    ),
  );
}

/** Returns a change that creates each built-in policy that does not exist. */
export function listMissingBuiltInPolicies({ state }: ServerContext): AclChange[] {
  return [...BUILT_IN_POLICIES.values()]
    .filter(({ id }) => state.acl.get("aclPolicies", id).value === undefined)
    .map((put) => ({ table: "aclPolicies", seen: 0, put }));
}
