// Tells the operator which ACL tokens a restore or a recovery makes valid again.

import { MANAGEMENT_POLICY_ID } from "./acl.ts";

/** Auth methods can have issued far more tokens than an operator would read. */
const MAX_LISTED_TOKENS = 100;

export const KEPT_ACLS_NOTE =
  "The current ACL tokens, roles and policies stay, as do Kubernetes' roles, bindings and service accounts. To get the earlier ones, use -restore-acls.";

export const OPEN_RESTORE_ADVICE =
  "The restore may have taken effect. If so, `kvorum events` on any agent shows it, with the command that undoes it";

/** For a command that cannot compare the tokens before and after it. */
export const REVIVED_TOKENS_NOTICE =
  "Any ACL token that was deleted after this data was written is valid again. Check `kvorum acl token list`.";

export interface RevivedToken {
  /** The accessor ID. */
  readonly id: string;
  readonly secretId: string;
  readonly description: string;
  readonly policies: readonly { readonly id: string }[];
}

/** Returns a heading and a line for each token, management tokens first. Shows no secret. */
export function formatRevivedTokens(tokens: readonly RevivedToken[]): string[] {
  return formatTokens(
    "These ACL tokens become valid again. Afterward, revoke each unwanted one with `kvorum acl token delete -id ID`:",
    tokens,
  );
}

/** Like `formatRevivedTokens`, for the tokens that are newer than the restored data. */
export function formatRemovedTokens(tokens: readonly RevivedToken[]): string[] {
  return formatTokens(
    "These newer ACL tokens no longer exist. Give their applications and agents others, for example with `kvorum acl set-agent-token dns`:",
    tokens,
  );
}

function formatTokens(heading: string, tokens: readonly RevivedToken[]): string[] {
  if (tokens.length === 0) return [];
  const ordered = [...tokens.filter(isManagement), ...tokens.filter((each) => !isManagement(each))];
  const omitted = tokens.length - MAX_LISTED_TOKENS;
  return [
    heading,
    ...ordered.slice(0, MAX_LISTED_TOKENS).map((token) => `    ${formatToken(token)}`),
    ...(omitted > 0 ? [`    and ${omitted} more`] : []),
  ];
}

function isManagement({ policies }: RevivedToken): boolean {
  return policies.some(({ id }) => id === MANAGEMENT_POLICY_ID);
}

function formatToken(token: RevivedToken): string {
  const { id, secretId, description } = token;
  const role = isManagement(token) ? " (global-management)" : "";
  const line = `${id}${role} ${description}`.trimEnd();
  // The creator of a token chooses its description, and may choose its accessor ID.
  return secretId === "" ? line : line.replaceAll(secretId, "<hidden>");
}
