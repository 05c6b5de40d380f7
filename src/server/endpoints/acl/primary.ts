import { asPromise } from "../../../lib/util/async/maybe-async.ts";
import { ignoreOperationalError, KvorumError } from "../../../lib/util/errors.ts";
import {
  DEFAULT_READ_OPTIONS,
  fetchWriteMark,
  type MethodName,
  type MethodRequest,
  type RpcBackend,
  type WriteOptions,
} from "../../../model/index.ts";
import type { ServerContext } from "../../context.ts";

/** Whether a write changes a global object, a local one, or a token that may be either. */
type AclScope = "global" | "local" | { readonly accessorId: string };

const SCOPE_READERS: { readonly [M in MethodName]?: (request: MethodRequest<M>) => AclScope } = {
  "Acl.Bootstrap": () => "global",
  "Acl.Write": ({ input }) => {
    switch (input.kind) {
      case "method":
      case "rule":
        return "local";
      case "token":
        if (input.token.local) return "local";
        return input.token.accessorId === "" ? "global" : input.token;
      case "token-clone":
        return input;
      default:
        return "global";
    }
  },
  "Acl.Delete": ({ table, id }) => {
    if (table === "aclTokens") return { accessorId: id };
    return table === "aclPolicies" || table === "aclRoles" ? "global" : "local";
  },
};

/** Returns true if this leader must forward a write to the primary datacenter. */
export function shouldForwardToPrimary<M extends MethodName>(
  { state, access }: ServerContext,
  method: M,
  request: MethodRequest<M>,
): boolean {
  if (access.settings.primary === undefined) return false;
  const scope = SCOPE_READERS[method]?.(request) ?? "local";
  if (typeof scope === "string") return scope === "global";
  return state.acl.get("aclTokens", scope.accessorId).value?.local !== true;
}

/**
 * Returns the primary datacenter if an agent should send a write there itself, because only the
 * datacenter that stores a write can recognize its repeat.
 */
export async function findPrimaryFor<M extends MethodName>(
  backend: RpcBackend,
  method: M,
  request: MethodRequest<M> & { readonly options: WriteOptions },
): Promise<string | undefined> {
  const scope = SCOPE_READERS[method]?.(request) ?? "local";
  if (scope === "local") return undefined;
  const { datacenter, token } = request.options;
  if (scope !== "global") {
    const options = { ...DEFAULT_READ_OPTIONS, datacenter, token };
    const query = { table: "aclTokens", by: "id", of: scope.accessorId, options } as const;
    // After a denial or an invalid ID, the leader reports the write's own error.
    const found = await asPromise(() => backend.call("Acl.Read", query)).catch(
      ignoreOperationalError,
    );
    if (found === undefined || found.value.rows.aclTokens?.[0]?.local === true) return undefined;
  }
  // A cached mark can be older than a change of the servers' configuration.
  return (await fetchWriteMark(backend, datacenter)).aclPrimary;
}

/**
 * Returns a request for the primary datacenter, if its agent could not tell that it belongs there.
 * Throws an error with code `timeout` for a retry, because the primary could not deduplicate it.
 */
export function addressToPrimary<R extends { readonly options: WriteOptions }>(request: R): R {
  if (request.options.writeId?.isRepeat === true)
    throw new KvorumError(
      "timeout",
      "A server failed while it passed the write to the primary datacenter, which may have applied it",
    );
  return { ...request, options: { datacenter: "", token: request.options.token } };
}
