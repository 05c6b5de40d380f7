// Signs the tokens of tasks and the grants of pod templates. See src/model/key-access/README.md.
import { createHash, createHmac } from "node:crypto";
import { isSameSecret } from "../../../lib/platform/index.ts";
import {
  findTaskWithToken,
  getTokenTaskId,
  type KeyAccess,
  parseKeyAccess,
  TASK_TOKEN_PREFIX,
} from "../../../model/key-access/index.ts";
import type { WorkloadStateView } from "../../state/index.ts";

/** The annotation of a pod template that holds the leader's signature of its declaration. */
export const KEY_APPROVAL_ANNOTATION = "kvorum.keys.approval";

const KEY_BYTES = 32;
/** The length of the last group of a UUID. */
const SESSION_SUFFIX_LENGTH = 12;

export function generateTaskKey(random: { bytes(length: number): Uint8Array }): string {
  return Buffer.from(random.bytes(KEY_BYTES)).toString("base64url");
}

export function issueTaskToken(key: string, taskId: string): string {
  return `${TASK_TOKEN_PREFIX}${taskId}.${sign(key, ["task", taskId])}`;
}

/** Returns the task of a token, or `undefined` if the token is invalid or the task has ended. */
export function findTokenTask(
  view: WorkloadStateView,
  token: string,
): ReturnType<typeof findTaskWithToken> {
  const taskId = getTokenTaskId(token);
  const key = view.cluster?.taskKey;
  const isSigned = key !== undefined && isSameSecret(token, issueTaskToken(key, taskId));
  return isSigned ? findTaskWithToken(view, taskId) : undefined;
}

/** Returns the end of the IDs of the sessions that a service's tasks create and may use. */
export function deriveSessionSuffix(serviceId: string): string {
  return createHash("sha256").update(serviceId).digest("hex").slice(0, SESSION_SUFFIX_LENGTH);
}

export function signKeyApproval(key: string, namespace: string, access: KeyAccess): string {
  return sign(key, ["approval", namespace, access.Read, access.Write]);
}

/** Returns the access that the annotations of a pod declare, if the leader has approved it. */
export function findApprovedKeyAccess(
  { cluster }: Pick<WorkloadStateView, "cluster">,
  namespace: string,
  annotations: Readonly<Record<string, string>> = {},
): KeyAccess | undefined {
  const approval = annotations[KEY_APPROVAL_ANNOTATION];
  if (approval === undefined || cluster?.taskKey === undefined) return undefined;
  const parsed = parseKeyAccess(annotations);
  if ("error" in parsed || parsed.value === undefined) return undefined;
  const expected = signKeyApproval(cluster.taskKey, namespace, parsed.value);
  return isSameSecret(approval, expected) ? parsed.value : undefined;
}

function sign(key: string, statement: readonly unknown[]): string {
  return createHmac("sha256", key).update(JSON.stringify(statement)).digest("base64url");
}
