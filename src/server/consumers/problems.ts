// Turns the consumers that cannot follow the store into one problem for each program.
import { groupBy } from "../../lib/util/collections/maps.ts";
import { isVersionCurrent, type ListedConsumer } from "../../lib/util/consumers.ts";
import { type ClusterProblem, explain, toProblemText } from "../../model/index.ts";
import { MAX_OVERVIEW_ITEMS } from "../limits.ts";
import { listNames } from "../overview/name-lists.ts";

/** The problems name no key and repeat no message, because `operator:read` is enough to see them. */
export function listConsumerProblems(
  consumers: readonly ListedConsumer[],
): readonly ClusterProblem[] {
  const stuck = consumers.filter(({ Problem, State, Inputs }) =>
    State === "no-contact"
      ? Inputs.some(({ InUse, Stored }) => !isVersionCurrent(InUse, Stored))
      : Problem !== undefined,
  );
  const programs = [...groupBy(stuck, ({ Name }) => Name)].slice(0, MAX_OVERVIEW_ITEMS);
  return programs.map(([name, instances]) => {
    const reported = instances.find(({ State }) => State !== "no-contact")?.Problem?.Cause;
    const cause = reported ?? "no-contact";
    const affected = instances.filter(
      ({ State, Problem }) => (State === "no-contact" ? State : Problem?.Cause) === cause,
    );
    const names = listNames([...new Set(affected.map(({ Node }) => Node))]);
    return {
      Code: "consumer-behind",
      Severity: "warning",
      Service: "",
      Node: "",
      Consumer: name,
      Count: instances.length,
      ...toProblemText(explain(`consumer-${cause}`, { name, names })),
      Remedies: [explain("fix-consumer", { command: "kvorum kv watchers" })],
    };
  });
}
