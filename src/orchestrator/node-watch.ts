import { differences } from "../lib/util/cow-diff.ts";
import type { FrozenTree } from "../lib/util/cow-tree.ts";
import type { NodeRow } from "../model/index.ts";
import type { Member, OrchestratorContext } from "../server/index.ts";
import type { SwarmView } from "../server/state/index.ts";
import { maxMemberPauseMs, memberPauseMs, memberRest } from "./limits.ts";

/**
 * Tells which nodes have to be looked at: those whose rows or agents have changed. Agents are listed again no sooner than after `memberPauseMs`, or longer where
 * there are thousands.
 */
export class NodeWatch implements Disposable {
  readonly #context: OrchestratorContext;
  readonly #changed: () => void;
  readonly #listening: Disposable;
  #timer: Disposable | undefined;
  #members: ReadonlyMap<string, Member> = new Map();
  #membersChanged = true;
  /** When agents may be listed again. */
  #nextListAt = Number.NEGATIVE_INFINITY;
  #seen: FrozenTree<NodeRow> | undefined;

  /** `changed` is called when an agent has come, changed or gone. */
  constructor(context: OrchestratorContext, changed: () => void) {
    this.#context = context;
    this.#changed = changed;
    this.#listening = context.onMembersChanged(() => {
      this.#membersChanged = true;
      if (this.#pauseMs <= 0) changed();
      else this.#lookLater();
    });
  }

  /** Agents by their ids, as of the last look. */
  get members(): ReadonlyMap<string, Member> {
    return this.#members;
  }

  /** Nodes for which there may be something new since the last look. */
  look({ nodes }: SwarmView): readonly NodeRow[] {
    const before = this.#seen;
    this.#seen = nodes;
    if (before !== undefined && !(this.#membersChanged && this.#pauseMs <= 0)) {
      // A timer may be a fraction of a millisecond early: nobody else would call again.
      if (this.#membersChanged) this.#lookLater();
      // Of an agent that has just come, the last list says nothing.
      const isListed = (node: NodeRow): boolean => !this.#membersChanged || this.#members.has(node.agentId);
      return [...differences(before, nodes)].flatMap(({ after }) => (after !== undefined && isListed(after) ? [after] : []));
    }
    this.#membersChanged = false;
    const { clock } = this.#context.platform;
    const began = clock.now();
    const known = this.#members;
    this.#members = byId(this.#context.members());
    this.#nextListAt = began + Math.min(maxMemberPauseMs, Math.max(memberPauseMs, memberRest * (clock.now() - began)));
    const rows = [...nodes.entries()].map(([, node]) => node);
    if (before === undefined) return rows;
    const changed = new Set([...differences(before, nodes)].map(({ key }) => key));
    return rows.filter(({ id, agentId }) => changed.has(id) || known.get(agentId) !== this.#members.get(agentId));
  }

  /** What was decided on the last look could not be written. */
  lookAgain(): void {
    this.#seen = undefined;
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#listening[Symbol.dispose]();
  }

  #lookLater(): void {
    this.#timer ??= this.#context.platform.clock.after(Math.max(1, this.#pauseMs), () => {
      this.#timer = undefined;
      this.#changed();
    });
  }

  get #pauseMs(): number {
    return this.#nextListAt - this.#context.platform.clock.now();
  }
}

/** An agent that has taken another name counts under that. */
function byId(members: readonly Member[]): ReadonlyMap<string, Member> {
  const found = new Map<string, Member>();
  for (const member of members) if (member.status === "alive" || found.get(member.id)?.status !== "alive") found.set(member.id, member);
  return found;
}
