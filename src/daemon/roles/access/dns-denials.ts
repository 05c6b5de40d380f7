import type { EmptyLookup, EmptyLookupExplainer } from "../../../api/dns/index.ts";
import type { Platform } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import type { Authorizer } from "../../../model/acl/index.ts";

/** Bounds the cost of a flood of queries for names that do not exist. */
const CHECK_INTERVAL_MS = 200;

interface DnsDenialDeps {
  readonly platform: Pick<Platform, "clock" | "log">;
  readonly resolveDnsToken: () => Promise<Authorizer>;
  readonly listNodeNames: () => readonly string[];
}

/** What the token for DNS allowed at its last check. */
interface DnsPermissions {
  readonly authorizer: Authorizer;
  readonly readsAny: Readonly<Record<EmptyLookup["resource"], boolean>>;
}

/**
 * Finds the empty DNS answers for which the agent's token lacks a permission. The agent must find
 * that out itself, because servers do not tell an anonymous caller that they have hidden rows. All
 * of them are logged, but only some are faults.
 */
export function createDnsDenialExplainer({
  platform: { clock, log },
  resolveDnsToken,
  listNodeNames,
}: DnsDenialDeps): EmptyLookupExplainer {
  const logger = log.logger.named("dns");
  let nextCheckAt = 0;
  let permissions: DnsPermissions | undefined;
  const check = async ({ resource, name }: EmptyLookup): Promise<void> => {
    const authorizer = await resolveDnsToken();
    const readsAny = {
      node: authorizer.allowsAnyReadUnder("node", ""),
      service: authorizer.allowsAnyReadUnder("service", ""),
    };
    permissions = { authorizer, readsAny };
    const nodes = listNodeNames();
    const hidesAllNodes =
      nodes.length > 0 && !nodes.some((node) => authorizer.allows("node", node, "read"));
    const isReadable = authorizer.allows(resource, name, "read");
    if (isReadable && (resource === "node" || !hidesAllNodes)) return;
    const lacks = `${isReadable ? "node" : resource}:read`;
    logger.debug(
      "Gave an empty answer, and the ACL token for DNS lacks a permission; see acl.tokens.dns",
      { [resource]: name, lacks, accessor: authorizer.accessorId },
      { isEvidence: true, subject: lacks },
    );
  };
  return (lookup) => {
    if (clock.now() >= nextCheckAt) {
      nextCheckAt = clock.now() + CHECK_INTERVAL_MS;
      // A token that cannot be resolved fails the lookups too, which are logged.
      check(lookup).catch(crashOnBug);
    }
    const lacks = permissions && findUnreadableResource(lookup, permissions);
    return lacks && `the ACL token for DNS lacks ${lacks}:read; see acl.tokens.dns`;
  };
}

/**
 * Returns the resource that the token must be able to read for the lookup to work. A token that
 * allows other names, but not this one, is a site's choice, and the name counts as unknown.
 */
function findUnreadableResource(
  { resource, name, isFiltered }: EmptyLookup,
  { authorizer, readsAny }: DnsPermissions,
): EmptyLookup["resource"] | undefined {
  if (!readsAny[resource]) return resource;
  if (resource === "node" || !authorizer.allows("service", name, "read")) return undefined;
  return isFiltered || !readsAny.node ? "node" : undefined;
}
