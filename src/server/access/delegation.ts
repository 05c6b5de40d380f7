import { createHmac, timingSafeEqual } from "node:crypto";
import { type Authorizer, createAuthorizer } from "../../model/acl/index.ts";
import type { ObjectWritePrivileges } from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";
import { createUnknownTokenError } from "./authorization.ts";

/**
 * A server's statement that RBAC has allowed a request to the Kubernetes API. It takes the place of
 * the ACL token in that request's RPCs, and never leaves the servers.
 */
export interface Delegation extends Pick<ObjectWritePrivileges, "allowsHost"> {
  readonly user: NonNullable<ObjectWritePrivileges["user"]>;
  /** The namespace that the RPCs may access, or empty for the whole cluster. */
  readonly namespace: string;
  /** False if the request may change an object, but not create it. */
  readonly mayCreate: boolean;
}

const PREFIX = "kubernetes-delegation.";

export function encodeDelegation(accountKey: string, delegation: Delegation): string {
  const payload = Buffer.from(JSON.stringify(delegation)).toString("base64url");
  return `${PREFIX}${payload}.${sign(accountKey, payload).toString("base64url")}`;
}

export function isDelegation(token: string): boolean {
  return token.startsWith(PREFIX);
}

/**
 * Returns the delegation in a request's token, or `undefined` for an ACL token. Throws an error with
 * code `permission-denied` if no server of this cluster has signed it.
 */
export function decodeDelegation(
  state: Pick<StateStore, "workloads">,
  token: string,
): Delegation | undefined {
  if (!isDelegation(token)) return undefined;
  const accountKey = state.workloads.cluster().value?.kubernetes?.accountKey;
  if (accountKey === undefined) throw createUnknownTokenError();
  const [payload = "", signature = ""] = token.slice(PREFIX.length).split(".");
  const [actual, expected] = [Buffer.from(signature, "base64url"), sign(accountKey, payload)];
  if (actual.length !== expected.length || !timingSafeEqual(actual, expected))
    throw createUnknownTokenError();
  return JSON.parse(Buffer.from(payload, "base64url").toString());
}

export function createDelegatedAuthorizer({ user, namespace, allowsHost }: Delegation): Authorizer {
  const host = allowsHost ? "write" : "deny";
  const rule = { resource: "kubernetes_namespace", isPrefix: false, access: "write" } as const;
  const policy =
    namespace === ""
      ? ({ named: [], global: { host, operator: "write" } } as const)
      : ({ named: [{ ...rule, name: namespace }], global: { host } } as const);
  return createAuthorizer([policy], "deny", { accessorId: user.username });
}

function sign(accountKey: string, payload: string): Buffer {
  return createHmac("sha256", accountKey).update(PREFIX).update(payload).digest();
}
