import type { Call } from "./call.ts";
import { badRequest } from "./errors.ts";
import { Query } from "./query.ts";

/** Query parameters that select data which Kvorum never has, with the reason. */
const UNSUPPORTED_SCOPES = Object.entries({
  ns: "Namespaces are a Consul Enterprise feature",
  partition: "Partitions are a Consul Enterprise feature",
  "sameness-group": "Sameness groups are a Consul Enterprise feature",
  peer: "Cluster peering is not supported",
});

/** Throws `bad-request` if the call selects another scope, so that it never gets local data. */
export function rejectUnsupportedScope({ query }: Call): void {
  if (query === Query.NONE) return;
  for (const [name, reason] of UNSUPPORTED_SCOPES) {
    const value = query.get(name);
    const isDefault = value === "default" && (name === "ns" || name === "partition");
    if (value !== "" && !isDefault)
      throw badRequest(`Invalid query parameter: "${name}" - ${reason}`);
  }
}
