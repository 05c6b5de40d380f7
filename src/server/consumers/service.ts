import type { Platform } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { ClusterProblem } from "../../model/index.ts";
import type { ClusterMemberList } from "../members.ts";
import type { StateStore } from "../state/index.ts";
import { listConsumerProblems } from "./problems.ts";
import { ConsumerTracker } from "./tracker.ts";

interface TermContext {
  readonly platform: Pick<Platform, "clock">;
  readonly state: StateStore;
  readonly members: ClusterMemberList;
}

/** Gives each term of a leader its own tracker of consumers. */
export class ConsumerService {
  #tracker: ConsumerTracker | undefined;

  /** Throws an error with code `unavailable` outside a term. */
  get tracker(): ConsumerTracker {
    if (this.#tracker !== undefined) return this.#tracker;
    throw new KvorumError("unavailable", "The leader has not started to track consumers");
  }

  start({ platform, state, members }: TermContext, term: Scope): void {
    // After its restart, a server knows its clients only from the catalog until they have rejoined.
    const isAlone = (): boolean =>
      members.members().length <= 1 && state.catalog.nodes({}).value.length <= 1;
    this.#tracker = term.use(new ConsumerTracker({ clock: platform.clock, state, isAlone }));
    term.defer(() => {
      this.#tracker = undefined;
    });
  }

  listProblems(): readonly ClusterProblem[] {
    return listConsumerProblems(this.#tracker?.describe() ?? []);
  }
}
