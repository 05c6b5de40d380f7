// Finds the ACL tokens that a recovery makes valid again, because it undoes their deletion.
import { ignoreOperationalError } from "../../lib/util/errors.ts";
import {
  type AclTokenRow,
  ANONYMOUS_TOKEN_ID,
  formatRevivedTokens,
  REVIVED_TOKENS_NOTICE,
} from "../../model/index.ts";
import type { StateStore } from "../../server/state/index.ts";
import { groupHistories } from "./histories.ts";
import type { InstallPlan } from "./plan.ts";
import type { Source, Survey } from "./sources/source.ts";
import { type TraceOptions, traceHistory } from "./trace.ts";

/** The tokens of the state that a recovery replaces. */
export interface CurrentTokens {
  readonly secrets: ReadonlySet<string>;
  /** The Unix time of that state, in milliseconds. A token that has expired by then stays invalid. */
  readonly timeMs: number;
  /** Whether that state has every acknowledged write, and so shows all deletions. */
  readonly isComplete: boolean;
  /** Whether the nodes keep their current tokens, instead of getting the recovered ones. */
  readonly keepsNodeTokens: boolean;
}

/** Reports whether a plan goes back behind the data of the server that carries it out. */
export function isRewind({ trace, released, history }: InstallPlan, own: Source): boolean {
  return trace.hasPassedPoint || (released.includes(own) && !history.sources.includes(own));
}

export function listTokenSecrets(state: StateStore): ReadonlySet<string> {
  return new Set(listTokens(state).map(({ secretId }) => secretId));
}

/** Builds a stopped server's latest state for its tokens. Returns `undefined` if that fails. */
export async function readCurrentTokens(
  { sources }: Survey,
  own: Source,
  onProgress: TraceOptions["onProgress"],
): Promise<CurrentTokens | undefined> {
  const history = groupHistories(sources).find((each) => each.sources.includes(own));
  if (history === undefined) return undefined;
  return traceHistory(history.sources, { at: {}, skipsGaps: true, onProgress })
    .then(async ({ build, timeMs, missing, uncertain }) => ({
      secrets: listTokenSecrets(await build()),
      timeMs,
      isComplete: missing.length + uncertain.length === 0,
      keepsNodeTokens: false,
    }))
    .catch(ignoreOperationalError);
}

/** Describes the tokens of a recovered state that had been deleted, or may have been. */
export function describeRevivedTokens(
  recovered: StateStore,
  current: CurrentTokens | undefined,
): string[] {
  const tokens = listTokens(recovered);
  if (tokens.length === 0) return [];
  if (current === undefined) return [REVIVED_TOKENS_NOTICE];
  const revived = tokens.filter(
    ({ secretId, expiresAt = Number.POSITIVE_INFINITY, swarmNode }) =>
      !current.secrets.has(secretId) &&
      expiresAt > current.timeMs &&
      (swarmNode === undefined || !current.keepsNodeTokens),
  );
  return [...formatRevivedTokens(revived), ...(current.isComplete ? [] : [REVIVED_TOKENS_NOTICE])];
}

/** Like `describeRevivedTokens`, for a rewind that is only shown. This uses up the plan's trace. */
export async function previewRevivedTokens(
  { trace }: InstallPlan,
  current: CurrentTokens | undefined,
): Promise<string[]> {
  if (current === undefined) return [REVIVED_TOKENS_NOTICE];
  // A cluster without ACLs does not pay for building the state.
  if (current.secrets.size === 0) return [];
  const recovered = await trace.build().catch(ignoreOperationalError);
  return recovered ? describeRevivedTokens(recovered, current) : [REVIVED_TOKENS_NOTICE];
}

function listTokens({ tables }: StateStore): AclTokenRow[] {
  return tables.objects.rows.aclTokens
    .valuesUnder("")
    .filter(({ id }) => id !== ANONYMOUS_TOKEN_ID);
}
