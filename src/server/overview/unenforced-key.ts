// Reports the agents whose gossip key is not enforced, although ACLs deny by default.

import { type ClusterProblem, explain, toProblemText } from "../../model/index.ts";
import type { Member } from "../member.ts";
import { listNames } from "./name-lists.ts";
import { ROLLING_CHANGE_GRACE_MS } from "./rolling-changes.ts";

const LAST_STEP = 3;

/** Follows the steps that turn the key on, to tell a change under way from one that has stopped. */
export class KeyRolloutTracker {
  /** The furthest step of each member that has left the ACLs open, so that a restart is no step. */
  #steps = new Map<string, number>();
  #progressedAt = 0;

  /** Returns the problem, if there is one. `now` is the monotonic time in milliseconds. */
  listProblems(
    members: readonly Pick<Member, "name" | "status" | "keyStep">[],
    now: number,
  ): readonly ClusterProblem[] {
    this.#recordSteps(members, now);
    const open = members.filter(({ status, keyStep }) => status === "alive" && keyStep);
    if (open.length === 0) return [];
    const first = open.filter(({ keyStep }) => keyStep === 1);
    const listMembers = (some: typeof open) => listNames(some.map(({ name }) => name));
    const command = "sudo systemctl restart kvorum";
    const remedy =
      first.length > 0
        ? explain("fix-key-outgoing", { names: listMembers(first), command })
        : explain("fix-key-incoming", { names: listMembers(open), command });
    return [
      {
        Code: "gossip-key-unenforced",
        Severity: "critical",
        Service: "",
        Node: "",
        Count: open.length,
        ...toProblemText(explain("key-unenforced", { names: listMembers(open) })),
        Remedies: [remedy],
        ...(now - this.#progressedAt < ROLLING_CHANGE_GRACE_MS && { InGracePeriod: true }),
      },
    ];
  }

  #recordSteps(members: readonly Pick<Member, "name" | "status" | "keyStep">[], now: number): void {
    const previous = this.#steps;
    this.#steps = new Map();
    if (members.every(({ keyStep }) => keyStep === undefined)) return;
    if (previous.size === 0) this.#progressedAt = now;
    for (const { name, keyStep } of members) {
      const before = previous.get(name) ?? keyStep;
      if (before === undefined) continue;
      const step = keyStep ?? LAST_STEP;
      if (step > before) this.#progressedAt = now;
      this.#steps.set(name, Math.max(step, before));
    }
  }
}
