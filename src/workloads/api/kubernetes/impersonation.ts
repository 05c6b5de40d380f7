import type { IncomingMessage } from "node:http";
import { createBadRequestError } from "../../../model/kubernetes/schema/index.ts";
import {
  buildUser,
  parseAccountName,
  type ResourceAttributes,
  type UserInfo,
} from "../../../server/workloads/service-accounts/index.ts";
import { decodeSegment } from "./route.ts";

/** The identity that a request asks to assume, and the permissions that the caller needs for it. */
export interface Impersonation {
  readonly user: UserInfo;
  readonly required: readonly ResourceAttributes[];
}

const EXTRA_PREFIX = "impersonate-extra-";
const AUTHENTICATION_GROUP = "authentication.k8s.io";

/** Parses the `Impersonate-` headers. Throws 400 if they name no user. */
export function parseImpersonation(message: IncomingMessage): Impersonation | undefined {
  if (!Object.keys(message.headers).some((name) => name.startsWith("impersonate-")))
    return undefined;
  const headers = message.headersDistinct;
  const [username] = headers["impersonate-user"] ?? [];
  if (!username) throw createBadRequestError("impersonation requires the header Impersonate-User");
  const groups = headers["impersonate-group"] ?? [];
  const [uid] = headers["impersonate-uid"] ?? [];
  const extra = Object.entries(headers)
    .filter(([name]) => name.startsWith(EXTRA_PREFIX))
    .map(([name, values = []]) => [decodeKey(name.slice(EXTRA_PREFIX.length)), values] as const);
  const account = parseAccountName(username);
  const required = [
    account ? { resource: "serviceaccounts", ...account } : { resource: "users", name: username },
    ...groups.map((name) => ({ resource: "groups", name })),
    ...(uid === undefined ? [] : [{ group: AUTHENTICATION_GROUP, resource: "uids", name: uid }]),
    ...extra.flatMap(([subresource, names]) =>
      names.map((name) => ({
        group: AUTHENTICATION_GROUP,
        resource: "userextras",
        subresource,
        name,
      })),
    ),
  ];
  const defaults = { verb: "impersonate", group: "", subresource: "", namespace: "" };
  return {
    user: {
      ...buildUser(username, groups),
      ...(uid !== undefined && { uid }),
      ...(extra.length > 0 && { extra: Object.fromEntries(extra) }),
    },
    required: required.map((attributes) => ({ ...defaults, ...attributes })),
  };
}

function decodeKey(key: string): string {
  return key.split(/%2f/i).map(decodeSegment).join("/");
}
