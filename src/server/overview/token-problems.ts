// Turns the uses of tokens that have expired or soon will into one problem for each token.

import { formatGoJsonTime } from "../../lib/platform/index.ts";
import { groupBy } from "../../lib/util/collections/maps.ts";
import { quoteShellWord } from "../../lib/util/shell.ts";
import {
  type ClusterProblem,
  type DueTokenOnNode,
  type Explanation,
  explain,
  isAgentTokenType,
  joinExplanations,
  type TokenUse,
  toProblemText,
} from "../../model/index.ts";
import { listNames } from "./name-lists.ts";

const MAX_TOKEN_PROBLEMS = 20;
const MAX_DESCRIPTION_LENGTH = 100;

interface TokenKnowledge {
  /** The Unix time in milliseconds. */
  readonly now: number;
  /** Returns `undefined` for a token that does not exist, unless it is known to have expired. */
  readonly findDescription: (accessorId: string) => string | undefined;
}

/** Returns the problems of the tokens that expire first. */
export function listTokenProblems(
  due: readonly DueTokenOnNode[],
  knowledge: TokenKnowledge,
): readonly ClusterProblem[] {
  const sorted = [...due].sort((a, b) => a.expiresAt - b.expiresAt);
  return [...groupBy(sorted, ({ accessorId }) => accessorId)]
    .flatMap(([accessorId, uses]) => findTokenProblem(accessorId, uses, knowledge) ?? [])
    .slice(0, MAX_TOKEN_PROBLEMS);
}

function findTokenProblem(
  Token: string,
  all: readonly DueTokenOnNode[],
  { now, findDescription }: TokenKnowledge,
): ClusterProblem | undefined {
  const expiresAt = all[0]?.expiresAt ?? 0;
  const isExpired = expiresAt <= now;
  const description = findDescription(Token);
  // A token that was deleted early will not expire.
  if (!isExpired && description === undefined) return undefined;
  // An agent presents the tokens that it holds, and may do so to another server than it reports to.
  const holders = new Set(all.flatMap(({ use, node }) => (use === "application" ? [] : node)));
  const uses = all.filter(({ use, node }) => use !== "application" || !holders.has(node));
  const groups = [...groupBy(uses, ({ use }) => use)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([use, group]) => explainUse(use, listNames(group.map(({ node }) => node))));
  const Code = isExpired ? "token-expired" : "token-expiring";
  const expiry = explain(Code, { time: formatGoJsonTime(expiresAt - (expiresAt % 1_000)) });
  const id = quoteShellWord(Token);
  const deliveries = groups.map(({ remedy }) => remedy);
  return {
    Code,
    Severity: isExpired && uses.some(({ use }) => isAgentTokenType(use)) ? "critical" : "warning",
    Service: "",
    Node: "",
    Count: 1,
    Token,
    ...(description && { TokenDescription: description.slice(0, MAX_DESCRIPTION_LENGTH) }),
    ...(isExpired && { Since: expiresAt }),
    ...toProblemText(joinExplanations([expiry, ...groups.map(({ reason }) => reason)])),
    Remedies: isExpired
      ? [
          explain("fix-create-token", { command: "kvorum acl token create -policy-name POLICY" }),
          ...deliveries,
        ]
      : [
          explain("fix-clone-token", { command: `kvorum acl token clone -id ${id}` }),
          ...deliveries,
          explain("fix-delete-token", { command: `kvorum acl token delete -id ${id}` }),
        ],
  };
}

function explainUse(
  use: TokenUse,
  names: string | Explanation,
): { readonly reason: Explanation; readonly remedy: Explanation } {
  if (!isAgentTokenType(use))
    return {
      reason: explain(`token-of-${use}`, { names }),
      remedy: explain(`fix-${use}-token`, { names }),
    };
  const command = `kvorum acl set-agent-token ${use} SECRET_ID`;
  return {
    reason: explain("token-of-agent", { name: use, names }),
    remedy: explain("fix-agent-token", { names, command }),
  };
}
