import type { Check } from "./catalog.ts";

/** The check in which the leader records whether gossip can reach a node's agent. */
export const SERF_CHECK_ID = "serfHealth";

/** The metadata of a node whose checks other agents run. It is the same as for consul-esm. */
export const EXTERNAL_NODE_META: Readonly<Record<string, string>> = { "external-node": "true" };

/** The gossip tag of an agent that runs its share of the external checks. */
export const EXTERNAL_CHECKER_TAG = "ext_checks";

/** The gossip tag with the accessor ID of an enabled agent's token, which is empty without ACLs. */
export const EXTERNAL_ACCESSOR_TAG = "ext_accessor";

/** The gossip tag of an agent whose calls no server accepts. Its value is the error. */
export const CALL_FAILURE_TAG = "rpc_err";

/** The gossip tag of an agent whose certificate is about to expire, with the Unix time in seconds. */
export const CERTIFICATE_EXPIRY_TAG = "cert_exp";
/** Says which certificate that is, unless it is the one for RPC: `https` or `ca`. */
export const CERTIFICATE_KIND_TAG = "cert_kind";
/** The gossip tag of a server whose certificate its peers would refuse: `issuer` or `name`. */
export const CERTIFICATE_FAULT_TAG = "cert_err";

/**
 * The gossip tag of an agent whose last reload has failed. It omits the error, which may quote a
 * secret from the configuration.
 */
export const RELOAD_FAILURE_TAG = "reload_err";

/** Returns the key by which a check is assigned to an agent. */
export function getCheckKey({ node, checkId }: Check): string {
  return JSON.stringify([node, checkId]);
}

/** Reports whether agents run this check if its node is external. */
export function isHttpOrTcpCheck({ definition }: Pick<Check, "definition">): boolean {
  if (typeof definition !== "object" || definition === null) return false;
  return "HTTP" in definition || "TCP" in definition;
}

/** The fields of a definition that ask for a check to be run. */
const PROBE_FIELDS = [
  "HTTP",
  "TCP",
  "GRPC",
  "UDP",
  "H2PING",
  "ScriptArgs",
  "OSService",
  "AliasNode",
  "AliasService",
];

/** Reports whether a check must be run to get its status, rather than updated by its owner. */
export function definesProbe({ definition }: Pick<Check, "definition">): boolean {
  if (typeof definition !== "object" || definition === null) return false;
  return PROBE_FIELDS.some((field) => field in definition);
}

/** Returns an agent's rendezvous hash for a check. The agent with the highest one runs the check. */
export function rankAgent(name: string, check: Check): number {
  let hash = 0;
  for (const character of `${name}${getCheckKey(check)}`)
    hash = Math.imul(hash ^ (hash >>> 15) ^ character.charCodeAt(0), 0x9e3779b1);
  return hash;
}

/** The check types that Consul 1.8.7 lacks, with the versions that added them. */
export const NEWER_CHECK_TYPES: ReadonlyMap<string, string> = new Map(
  Object.entries({ h2ping: "1.10", udp: "1.13" }),
);
