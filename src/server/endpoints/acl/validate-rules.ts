import { type Clock, InputQueue } from "../../../lib/platform/index.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import {
  MAX_INLINE_RULE_CHARS,
  parseAclRules,
  parseAclRulesInSteps,
} from "../../../model/acl/index.ts";

const getQueue = memoizeByObject((clock: Clock) => new InputQueue(clock));

/** Rejects if ACL rules are invalid. Long texts are parsed one at a time, in time slices. */
export async function validateRules(clock: Clock, caller: string, rules: string): Promise<void> {
  if (rules.length <= MAX_INLINE_RULE_CHARS) parseAclRules(rules);
  else await getQueue(clock).run(caller, parseAclRulesInSteps(rules), rules.length);
}
