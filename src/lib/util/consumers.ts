// Consumers are the programs that follow keys or services, and report which versions they use.
// The library, the CLI, the UI and the servers share these definitions.

/** Has room for all queries of a template, and for the prefixes of its keys. */
export const MAX_CONSUMER_INPUTS = 1_100;
/** The longest name of a consumer, of an instance or of an input, and the longest message. */
export const MAX_CONSUMER_TEXT_LENGTH = 512;
/** How often a consumer repeats its report to its agent. */
export const CONSUMER_HEARTBEAT_MS = 15_000;
/** Stands for data whose index is not known, such as a saved copy. No stored version is that old. */
export const UNKNOWN_VERSION = 1;

export interface ConsumerSubject {
  readonly Kind: "key" | "prefix" | "service";
  readonly Name: string;
}

/** A version is an index at which the subject was read, or 0 if it was absent or empty. */
export interface ConsumerInput extends ConsumerSubject {
  /** The version that the program uses. */
  readonly InUse: number;
  /** The newest version that the consumer has read. */
  readonly Seen: number;
}

/**
 * `rejected`: the program has failed with the settings. `invalid`: they cannot be used at all.
 * `check`, `reload`: a command has failed. `denied`: the token cannot read them.
 */
export const CONSUMER_CAUSES = ["rejected", "invalid", "check", "reload", "denied"] as const;

export interface ConsumerProblem {
  readonly Cause: (typeof CONSUMER_CAUSES)[number];
  /** Never contains a value. */
  readonly Message: string;
}

/** The state of a consumer that restarts its program for a change. */
export interface RolloutState {
  /**
   * A program is `starting` until it is ready, and then on `trial` until it has proved itself. It is
   * `unready` if it has missed its deadline, but has no earlier settings to return to.
   */
  readonly Phase: "starting" | "trial" | "proved" | "unready";
  /** Whether a turn has caused the program's last start. */
  readonly HasTurn: boolean;
  readonly WantsTurn: boolean;
  /** Whether the program has failed with the last valid settings. A later problem can hide that. */
  readonly HasRejected?: boolean | undefined;
  /** Identifies the next turn. It changes whenever a turn is used or no longer wanted. */
  readonly Request: number;
  /** How many instances may restart together, if the operator has chosen that. */
  readonly Batch?: number | undefined;
}

export interface ConsumerReport {
  readonly Kind: "env" | "template" | "library" | "watch";
  /** The same for all instances of a program. */
  readonly Name: string;
  /** Tells the instances on one node apart. */
  readonly Instance: string;
  readonly Inputs: readonly ConsumerInput[];
  readonly Problem?: ConsumerProblem | undefined;
  readonly Rollout?: RolloutState | undefined;
  /** Set in the last report of a consumer that its `Problem` has ended. */
  readonly HasEnded?: boolean | undefined;
}

export type ConsumerState =
  | "current"
  | "behind"
  | "waiting"
  | "starting"
  | "trial"
  | "failed"
  | "no-contact";

export interface ListedConsumer extends Omit<ConsumerReport, "Inputs" | "Rollout" | "HasEnded"> {
  readonly Node: string;
  /** `Stored` is the version in the store. */
  readonly Inputs: readonly (ConsumerInput & { readonly Stored: number })[];
  readonly State: ConsumerState;
}

export interface ConsumerList {
  readonly Consumers: readonly ListedConsumer[];
  /** False soon after an election, while some agents may not have reported to the new leader. */
  readonly IsComplete: boolean;
}

/** Reports whether a version is the stored one. */
export function isVersionCurrent(version: number, stored: number): boolean {
  return stored === 0 ? version === 0 : version >= stored;
}

/** Reports whether a change of one subject can be a change of the other. */
export function doSubjectsOverlap(a: ConsumerSubject, b: ConsumerSubject): boolean {
  if (a.Kind === "service" || b.Kind === "service")
    return a.Kind === b.Kind && a.Name.toLowerCase() === b.Name.toLowerCase();
  const covers = (outer: ConsumerSubject, inner: ConsumerSubject): boolean =>
    outer.Kind === "prefix" ? inner.Name.startsWith(outer.Name) : inner.Name === outer.Name;
  return covers(a, b) || covers(b, a);
}

export interface RolloutVerdict {
  /** Whether every consumer uses the change. */
  readonly isDone: boolean;
  readonly doneCount: number;
  /** Whether a key has been written again since the first call, so that its value is gone. */
  readonly isSuperseded: boolean;
  /** The consumers that will not get the change unless something is repaired. */
  readonly failed: readonly ListedConsumer[];
  readonly pending: readonly ListedConsumer[];
}

/**
 * Judges whether a change of `subjects` has reached their consumers. `targets` remembers the stored
 * versions of the first call, so that later changes do not prolong a wait. Pass the same map again.
 */
export function judgeRollout(
  { Consumers, IsComplete }: ConsumerList,
  subjects: readonly ConsumerSubject[],
  targets: Map<string, number>,
): RolloutVerdict {
  const failed: ListedConsumer[] = [];
  const pending: ListedConsumer[] = [];
  let doneCount = 0;
  let isSuperseded = false;
  for (const consumer of Consumers) {
    const { State, Problem, Inputs } = consumer;
    const inputs = Inputs.filter((input) => subjects.some((it) => doSubjectsOverlap(it, input)));
    if (inputs.length === 0) continue;
    const hasReached = (field: "InUse" | "Seen"): boolean =>
      inputs.every((input) => {
        const key = `${input.Kind} ${input.Name}`;
        const target = targets.get(key) ?? input.Stored;
        targets.set(key, target);
        isSuperseded ||= input.Kind === "key" && input.Stored !== target;
        return [target, input.Stored].some((version) => isVersionCurrent(input[field], version));
      });
    const isUnproved = State === "waiting" || State === "starting" || State === "trial";
    // A failure with earlier data says nothing about this change, which may be its fix.
    const isStuck = State === "failed" && (Problem?.Cause === "denied" || hasReached("Seen"));
    // A program that had no earlier settings has failed with those that it reports as in use.
    const rejectsOwn =
      isStuck && Problem?.Cause === "rejected" && Inputs.every(({ InUse, Seen }) => InUse === Seen);
    if (hasReached("InUse") && !isUnproved && !rejectsOwn) doneCount++;
    else if (isStuck || State === "no-contact") failed.push(consumer);
    else pending.push(consumer);
  }
  const isDone = IsComplete && failed.length === 0 && pending.length === 0;
  return { isDone, doneCount, isSuperseded, failed, pending };
}
