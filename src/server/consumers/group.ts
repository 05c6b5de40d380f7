import { type ConsumerReport, isVersionCurrent } from "../../lib/util/consumers.ts";
import { REJECTION_MEMORY_MS } from "./limits.ts";
import { chooseTurns, hasProved, type Participant } from "./turns.ts";
import type { VersionReader } from "./versions.ts";

/** A consumer in the leader's memory. */
export interface TrackedConsumer {
  readonly id: string;
  readonly node: string;
  /** The process of the agent that has last reported it. */
  run: string;
  report: ConsumerReport;
  isSilent: boolean;
  /** Whether another node has reported it since, as after a change of its agent's name. */
  hasMoved: boolean;
  /** The `Request` that it may use for a turn. */
  granted: number | undefined;
  /** The `Request` for which an operator has ordered a retry. */
  forced: number | undefined;
}

/** Identifies the instances that take turns with each other. */
export function getGroupKey({ Kind, Name, Inputs }: ConsumerReport): string {
  return JSON.stringify([Kind, Name, Inputs.map((input) => [input.Kind, input.Name])]);
}

export function isCurrent({ Inputs }: ConsumerReport, readVersion: VersionReader): boolean {
  return Inputs.every((input) => isVersionCurrent(input.InUse, readVersion(input)));
}

/** Reports whether a consumer has read the stored versions of all its inputs. */
function hasSeenStored({ Inputs }: ConsumerReport, readVersion: VersionReader): boolean {
  return Inputs.every((input) => isVersionCurrent(input.Seen, readVersion(input)));
}

/** Reports whether a consumer has ended, and a change or a retry has superseded its failure. */
export function isOutdated(consumer: TrackedConsumer, readVersion: VersionReader): boolean {
  const { report } = consumer;
  return (
    report.HasEnded === true && (isRetryForced(consumer) || !hasSeenStored(report, readVersion))
  );
}

export function isGranted({ granted, report }: TrackedConsumer): boolean {
  return granted !== undefined && granted === report.Rollout?.Request;
}

export function isRetryForced({ forced, report }: TrackedConsumer): boolean {
  return forced !== undefined && forced === report.Rollout?.Request;
}

/** The instances of one program that restart for the same settings. */
export class RolloutGroup {
  readonly members = new Set<TrackedConsumer>();
  /** The stored versions that an instance has rejected, and the last time that it said so. */
  #rejection: { readonly versions: string; readonly at: number } | undefined;

  /** Gives out the turns that are due, and returns their consumers. */
  grantTurns(readVersion: VersionReader, now: number): readonly TrackedConsumer[] {
    const participants = [...this.members].flatMap((consumer) => {
      const participant = toParticipant(consumer, readVersion);
      return participant === undefined ? [] : [{ ...participant, consumer }];
    });
    const versions = participants[0]?.consumer.report.Inputs.map(readVersion).join() ?? "";
    const rejectsStored = (consumer: TrackedConsumer): boolean => {
      const { report, isSilent } = consumer;
      if (isSilent || isOutdated(consumer, readVersion)) return false;
      return hasRejected(report) && hasSeenStored(report, readVersion);
    };
    if ([...this.members].some(rejectsStored)) this.#rejection = { versions, at: now };
    else if (participants.some(hasProved)) this.forgetRejection();
    const isHeld =
      this.#rejection?.versions === versions && now - this.#rejection.at < REJECTION_MEMORY_MS;
    return chooseTurns(participants, isHeld).map(({ consumer, rollout }) => {
      consumer.granted = rollout.Request;
      return consumer;
    });
  }

  forgetRejection(): void {
    this.#rejection = undefined;
  }
}

function hasRejected({ Rollout, Problem }: ConsumerReport): boolean {
  return Rollout?.HasRejected ?? Problem?.Cause === "rejected";
}

function toParticipant(
  consumer: TrackedConsumer,
  readVersion: VersionReader,
): Participant | undefined {
  const { report, isSilent } = consumer;
  if (isSilent || report.HasEnded || report.Rollout === undefined) return undefined;
  // A restore brings back an older index, which the version in use would seem to include.
  const usesNewest = report.Inputs.every(({ InUse, Seen }) => InUse === Seen);
  return {
    rollout: report.Rollout,
    isCurrent: usesNewest && isCurrent(report, readVersion),
    hasRejected: hasRejected(report),
    isRetryForced: isRetryForced(consumer),
    isGranted: isGranted(consumer),
  };
}
