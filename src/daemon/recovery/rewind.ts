// What a recovery that goes back in time keeps of the state that it replaces.
import { ignoreOperationalError } from "../../lib/util/errors.ts";
import {
  type AclTokenRow,
  ANONYMOUS_TOKEN_ID,
  formatRevivedTokens,
  KEPT_ACLS_NOTE,
  MANAGEMENT_POLICY_ID,
  REVIVED_TOKENS_NOTICE,
} from "../../model/index.ts";
import {
  describeLineage,
  doAclsDescendFrom,
  type ReplacedState,
  type StateStore,
} from "../../server/state/index.ts";
import { groupHistories } from "./histories.ts";
import type { InstallPlan } from "./plan.ts";
import type { Source, Survey } from "./sources/source.ts";
import { type TraceOptions, traceHistory } from "./trace.ts";

export interface Rewind {
  readonly replaced: ReplacedState;
  /** Whether `replaced` has every write of this server, and so shows all revocations. */
  readonly isComplete: boolean;
  /** Whether the operator has asked for the earlier ACLs. */
  readonly restoresAcls: boolean | undefined;
}

/** Reports whether a plan goes back behind the data of the server that carries it out. */
export function isRewind({ trace, released, history }: InstallPlan, own: Source): boolean {
  return trace.hasPassedPoint || (released.includes(own) && !history.sources.includes(own));
}

export function describeReplacedState(state: StateStore, timeMs: number): ReplacedState {
  // The oldest management token is the one that `kvorum init` has given to the administrator.
  const [token] = listTokens(state)
    .filter(({ policies }) => policies.some(({ id }) => id === MANAGEMENT_POLICY_ID))
    .sort((a, b) => a.createIndex - b.createIndex);
  return { state: state.freeze(), timeMs, tokenId: token?.id ?? "" };
}

/** Builds a server's latest state from its files. Returns `undefined` if that fails. */
export async function readRewind(
  { sources }: Survey,
  own: Source,
  { onProgress, restoresAcls }: Pick<TraceOptions, "onProgress"> & Pick<Rewind, "restoresAcls">,
): Promise<Rewind | undefined> {
  const history = groupHistories(sources).find((each) => each.sources.includes(own));
  if (history === undefined) return undefined;
  return traceHistory(history.sources, { at: {}, skipsGaps: true, onProgress })
    .then(async ({ build, timeMs, missing, uncertain }) => ({
      replaced: describeReplacedState(await build(), timeMs),
      isComplete: missing.length + uncertain.length === 0,
      restoresAcls,
    }))
    .catch(ignoreOperationalError);
}

/** Returns which ACLs apply after a rewind, or `undefined` if it does not lead to the own past. */
export function chooseAcls(
  { trace, history }: InstallPlan,
  recovered: StateStore,
  { replaced, restoresAcls }: Rewind,
): ReplacedState["acls"] {
  // The timeline of another server has a present of its own, which the operator has chosen.
  const isEarlier = trace.hasPassedPoint || history.sources.every(({ kind }) => kind !== "server");
  const lineage = describeLineage(recovered.tables, recovered.lastIndex);
  // A point before the cluster's first rows names no cluster, but is on the same timeline.
  const isBeforeAll = trace.hasPassedPoint && lineage.clusterId === "";
  if (!isEarlier || !(isBeforeAll || doAclsDescendFrom(replaced.state.tables, lineage)))
    return undefined;
  return restoresAcls ? "backup" : "current";
}

/** Describes what becomes of the ACL tokens, including the deleted ones that are valid again. */
export function describeAcls(
  plan: InstallPlan,
  recovered: StateStore,
  rewind: Rewind | undefined,
): string[] {
  if (rewind === undefined) return listTokens(recovered).length > 0 ? [REVIVED_TOKENS_NOTICE] : [];
  const { state, timeMs } = rewind.replaced;
  const secrets = new Set(listTokens(state).map(({ secretId }) => secretId));
  const doubts = rewind.isComplete ? [] : [REVIVED_TOKENS_NOTICE];
  if (chooseAcls(plan, recovered, rewind) === "current")
    return secrets.size === 0 ? [] : [KEPT_ACLS_NOTE, ...doubts];
  const tokens = listTokens(recovered);
  // The nodes keep their current tokens, and an expired token stays invalid.
  const keepsNodeTokens = state.workloads.view().cluster !== undefined;
  const revived = tokens.filter(
    ({ secretId, expiresAt = Number.POSITIVE_INFINITY, swarmNode }) =>
      !secrets.has(secretId) && expiresAt > timeMs && (swarmNode === undefined || !keepsNodeTokens),
  );
  return tokens.length === 0 ? [] : [...formatRevivedTokens(revived), ...doubts];
}

/** Like `describeAcls`, for a rewind that is only shown. This uses up the plan's trace. */
export async function previewAcls(
  plan: InstallPlan,
  rewind: Rewind | undefined,
): Promise<string[]> {
  if (rewind === undefined) return [REVIVED_TOKENS_NOTICE];
  // A cluster without ACLs does not pay for building the state.
  if (listTokens(rewind.replaced.state).length === 0) return [];
  const recovered = await plan.trace.build().catch(ignoreOperationalError);
  return recovered ? describeAcls(plan, recovered, rewind) : [REVIVED_TOKENS_NOTICE];
}

function listTokens({ tables }: StateStore): AclTokenRow[] {
  return tables.objects.rows.aclTokens
    .valuesUnder("")
    .filter(({ id }) => id !== ANONYMOUS_TOKEN_ID);
}
