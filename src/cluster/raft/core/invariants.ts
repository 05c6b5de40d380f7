import { assert } from "../../../lib/util/assert.ts";
import type { CoreState } from "./state.ts";

/** What holds after every step, whatever came in. Ongaro and Ousterhout 2014, figure 3. It costs some nanoseconds. */
export function checkInvariants(state: CoreState, before: Pick<CoreState, "term" | "commit">): void {
  assert(state.term >= before.term, "terms only rise");
  assert(state.commit >= before.commit, "what is committed stays so");
  assert(state.commit <= state.log.lastIndex, "only what is in the log is committed");
  if (state.role !== "leader") return;
  assert(state.leader === state.id, "a leader follows nobody else");
  assert(state.votedFor === state.id, "a leader has voted for itself in its term");
}
