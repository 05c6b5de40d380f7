// Distinguishes a mistyped silence from one that is set before its problem begins.
import { isProblemCause, iterateResources, type ReportedProblem } from "../../model/index.ts";
import { formatVolumeReference, STACK_NAMESPACE_LABEL } from "../../model/workload/index.ts";
import { PageScan, type StateStore } from "../state/index.ts";
import { listSightings } from "./sightings.ts";
import { matchesProblem } from "./silences.ts";

const GENERAL_MATCHES = ["all", "cluster", "service", "node", "volume", "receiver", "consumer"];
/** The Kubernetes kinds that can be the subject of a problem. */
const SUBJECT_KINDS = [
  "CronJob",
  "DaemonSet",
  "Deployment",
  "Ingress",
  "Job",
  "NetworkPolicy",
  "Pod",
  "ReplicaSet",
  "StatefulSet",
] as const;

/** Reports whether a silence matches a current problem, or an object that could have one. */
export function* hasSilenceTarget(
  match: string,
  state: StateStore,
  problems: readonly ReportedProblem[],
): Generator<void, boolean> {
  const [, prefix = "", cause = ""] = /^(.*)\/([^/]*)$/.exec(match) ?? [];
  const isWholeId = isProblemCause(cause) && (prefix === "cluster" || prefix.includes("/"));
  const subject = isWholeId ? prefix : match;
  if (GENERAL_MATCHES.includes(subject) || isInCatalog(state, subject)) return true;
  for (const names of iterateNames(state)) {
    if (names.includes(subject)) return true;
    yield;
  }
  return (yield* listSightings(problems)).some((sighting) => matchesProblem(match, sighting));
}

function isInCatalog({ health }: StateStore, subject: string): boolean {
  const node = subject.replace(/^node\//, "");
  const service = subject.replace(/^service\//, "");
  // The catalog ignores case, but silences do not.
  return (
    health.node(node, undefined, PageScan.page("")).value[0]?.node === node ||
    health.checks(service, {}, undefined, PageScan.page("")).value[0]?.serviceName === service
  );
}

/** Yields the names of each object that a silence can match, such as `web` and `service/web`. */
function* iterateNames(state: StateStore): Generator<readonly (string | undefined)[]> {
  const { services, volumes, resources } = state.workloads.view();
  for (const { id } of state.notifications.listReceivers()) yield [id, `receiver/${id}`];
  for (const [, { spec }] of services.entries())
    yield [spec.Name, `service/${spec.Name}`, spec.Namespace, spec.Labels[STACK_NAMESPACE_LABEL]];
  for (const [, row] of volumes.entries()) {
    const name = formatVolumeReference(row);
    yield [name, `volume/${name}`];
  }
  for (const { object } of iterateResources(resources, "Namespace")) yield [object.metadata.name];
  for (const kind of SUBJECT_KINDS)
    for (const { object } of iterateResources(resources, kind)) {
      const { namespace, name } = object.metadata;
      yield [name, kind, `${kind}/${namespace}`, `${kind}/${namespace}/${name}`];
    }
}
