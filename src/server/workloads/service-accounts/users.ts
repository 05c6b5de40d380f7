/** The identity of a caller of the Kubernetes API, in the form of Kubernetes' `UserInfo`. */
export interface UserInfo {
  readonly username: string;
  readonly uid?: string;
  readonly groups: readonly string[];
  readonly extra?: Readonly<Record<string, readonly string[]>>;
}

const ACCOUNT_USERNAME = /^system:serviceaccount:([^:]+):([^:]+)$/;

export function formatAccountName(namespace: string, name: string): string {
  return `system:serviceaccount:${namespace}:${name}`;
}

/** Returns the service account that a user name stands for, or `undefined` for another user. */
export function parseAccountName(
  username: string,
): { readonly namespace: string; readonly name: string } | undefined {
  const [, namespace, name] = ACCOUNT_USERNAME.exec(username) ?? [];
  return namespace === undefined || name === undefined ? undefined : { namespace, name };
}

/** Returns an authenticated user. Without `groups`, a service account gets its usual ones. */
export function buildUser(username: string, groups: readonly string[] = []): UserInfo {
  const account = groups.length === 0 ? parseAccountName(username) : undefined;
  const own = account
    ? ["system:serviceaccounts", `system:serviceaccounts:${account.namespace}`]
    : groups;
  const implied = username === "system:anonymous" ? "unauthenticated" : "authenticated";
  return { username, groups: [...new Set([...own, `system:${implied}`])] };
}
