// Describes consumers to the readers of their inputs.

import {
  type ConsumerList,
  type ConsumerState,
  type ConsumerSubject,
  doSubjectsOverlap,
  type ListedConsumer,
  UNKNOWN_VERSION,
} from "../../lib/util/consumers.ts";
import type { Authorizer } from "../../model/acl/index.ts";
import { mayReadSubject } from "../../model/acl/index.ts";
import { isCurrent, isGranted, isRetryForced, type TrackedConsumer } from "./group.ts";
import type { VersionReader } from "./versions.ts";

export function getConsumerState(
  consumer: TrackedConsumer,
  readVersion: VersionReader,
): ConsumerState {
  const { report, isSilent } = consumer;
  const { Rollout, Problem } = report;
  if (report.HasEnded) return "failed";
  if (isSilent) return "no-contact";
  if (isGranted(consumer)) return "starting";
  if (isRetryForced(consumer)) return "waiting";
  const isRetrying = Problem?.Cause === "rejected" && Rollout?.HasTurn === true;
  if (Problem !== undefined && !isRetrying) return "failed";
  if (Rollout?.WantsTurn) return "waiting";
  if (Rollout?.Phase === "trial") return "trial";
  if (Rollout !== undefined && Rollout.Phase !== "proved") return "starting";
  return isCurrent(report, readVersion) ? "current" : "behind";
}

export function describeConsumer(
  consumer: TrackedConsumer,
  readVersion: VersionReader,
): ListedConsumer {
  const { Kind, Name, Instance, Inputs, Problem, Rollout } = consumer.report;
  // A program that has gone silent in its turn may never have run with the change.
  const isUnverified = consumer.isSilent && Rollout?.HasTurn === true;
  return {
    Kind,
    Name,
    Node: consumer.node,
    Instance,
    State: getConsumerState(consumer, readVersion),
    Inputs: Inputs.map((input) => {
      const InUse = isUnverified ? UNKNOWN_VERSION : input.InUse;
      return { ...input, InUse, Stored: readVersion(input) };
    }),
    ...(Problem && { Problem }),
  };
}

/** Keeps the inputs that a token may read. A message can name any input, so it needs all of them. */
export function filterConsumers(
  authorizer: Authorizer,
  list: ConsumerList,
  subject: ConsumerSubject | undefined,
): ConsumerList {
  const Consumers = list.Consumers.flatMap((consumer) => {
    const Inputs = consumer.Inputs.filter((input) => mayReadSubject(authorizer, input));
    if (!Inputs.some((input) => subject === undefined || doSubjectsOverlap(input, subject)))
      return [];
    const readsAll = consumer.Inputs.every(({ Kind, Name }) =>
      Kind === "prefix"
        ? authorizer.allowsAllUnder("key", Name, "read")
        : authorizer.allows(Kind, Name, "read"),
    );
    const { Problem } = consumer;
    const shown = Problem && { Problem: readsAll ? Problem : { ...Problem, Message: "" } };
    return [{ ...consumer, Inputs, ...shown }];
  });
  return { ...list, Consumers };
}
