import { utf8ToByteString } from "../../lib/util/byte-string.ts";
import { type Authorizer, createAuthorizer } from "../acl/index.ts";
import type { KeyAccess, TaskRow } from "../workload/index.ts";

/** Returns the name of a task's token in denials and in the history of keys. */
export function getTaskAccessorId(taskId: string): string {
  return `task:${taskId}`;
}

export function createTaskAuthorizer(task: TaskRow, nodeName: string): Authorizer {
  const { Read = [], Write = [] } = task.spec.KeyAccess ?? {};
  // The longest prefix wins, so a rule for reading would take away write access.
  const readOnly = Read.filter((name) => !Write.some((prefix) => name.startsWith(prefix)));
  const keys = { resource: "key", isPrefix: true } as const;
  const sessions = { resource: "session", isPrefix: true, name: "", access: "read" } as const;
  const ownSessions = { ...sessions, isPrefix: false, name: nodeName, access: "write" } as const;
  const named = [
    ...readOnly.map((name) => ({ ...keys, name, access: "list" }) as const),
    ...Write.map((name) => ({ ...keys, name, access: "write" }) as const),
    ...(Write.length === 0 ? [] : [sessions, ownSessions]),
  ];
  const accessorId = getTaskAccessorId(task.id);
  return createAuthorizer([{ named, global: { host: "deny" } }], "deny", { accessorId });
}

/** Describes a permission of the grant that the authorizer lacks, or returns `undefined`. */
export function findMissingKeyAccess(
  authorizer: Authorizer,
  { Read, Write }: KeyAccess,
  needsKeyList: boolean,
): string | undefined {
  const allows = (prefixes: readonly string[], access: "read" | "list" | "write"): boolean =>
    prefixes.every((prefix) => authorizer.allowsAllUnder("key", utf8ToByteString(prefix), access));
  const isAllowed =
    allows(Read, needsKeyList ? "list" : "read") &&
    allows(Write, "write") &&
    (Write.length === 0 || authorizer.allowsAllUnder("session", "", "write"));
  return isAllowed ? undefined : authorizer.lastDenial;
}
