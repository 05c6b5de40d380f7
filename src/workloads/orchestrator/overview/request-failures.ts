import { appendToGroup } from "../../../lib/util/collections/maps.ts";
import { quoteShellWord } from "../../../lib/util/shell.ts";
import {
  type ClusterProblem,
  type Explanation,
  explain,
  getProblemId,
  toProblemText,
} from "../../../model/index.ts";
import type {
  RequestFailure,
  RequestSignal,
  TrafficSignals,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { formatNodeNames } from "./node.ts";

type NodeFailure = RequestSignal & { readonly nodeId: string };

/**
 * Returns a problem for each port of a service or endpoint whose requests keep failing on a node.
 * If `known` has a critical problem of the same service, the failures are its effect.
 */
export function listRequestProblems(
  view: WorkloadStateView,
  reports: ReadonlyMap<string, TrafficSignals>,
  known: readonly ClusterProblem[],
): readonly ClusterProblem[] {
  const byUpstream = new Map<string, NodeFailure[]>();
  for (const [nodeId, { requests }] of reports)
    for (const signal of requests)
      if (signal.verdict !== "ok")
        appendToGroup(byUpstream, signal.upstream, { ...signal, nodeId });
  if (byUpstream.size === 0) return [];
  const outages = new Map(
    known
      .filter(
        ({ Service, Severity, Recovered }) => Service && Severity === "critical" && !Recovered,
      )
      .map((problem) => [problem.Service, problem.CausedBy ?? getProblemId(problem)]),
  );
  return [...byUpstream].flatMap(([upstream, failures]) => {
    const problem = buildProblem(view, upstream, failures);
    if (problem === undefined) return [];
    const CausedBy = outages.get(problem.Service);
    return CausedBy === undefined ? problem : { ...problem, CausedBy, Remedies: [] };
  });
}

function buildProblem(
  view: WorkloadStateView,
  upstream: string,
  failures: readonly NodeFailure[],
): ClusterProblem | undefined {
  const backend = describeBackend(view, upstream);
  if (backend === undefined) return undefined;
  const { subject, port } = backend;
  const cause = failures[0]?.isBroken ? "broken" : (failures[0]?.cause ?? "unreachable");
  const names = formatNodeNames(
    view,
    failures.map(({ nodeId }) => nodeId),
  );
  const hasLogs = subject.Service !== "" && cause !== "unreachable" && cause !== "no-task";
  const command = `kvorum service logs --tail 50 ${quoteShellWord(subject.Service)}`;
  return {
    Code: cause === "unreachable" ? "route-broken" : "requests-failing",
    Severity: failures.some(({ verdict }) => verdict === "failing") ? "critical" : "warning",
    Node: "",
    Count: 1,
    ...subject,
    ...toProblemText(explain("requests-failing", { names, reason: explainCause(cause, port) })),
    ...(hasLogs && { Remedies: [explain("fix-inspect", { command })] }),
  };
}

function explainCause(cause: RequestFailure, port: string): Explanation {
  return cause === "unreachable"
    ? explain("request-unreachable", { port })
    : explain(`request-${cause}`);
}

/** Returns a backend and its tasks' port, or `undefined` if it was removed or scaled to zero. */
function describeBackend(view: WorkloadStateView, upstream: string) {
  const [, id = "", port = ""] = /^(.+):(\d+)$/.exec(upstream) ?? [];
  const service = view.services.get(id)?.spec;
  if (service !== undefined)
    return service.Mode.Replicated?.Replicas === 0
      ? undefined
      : { subject: { Service: service.Name }, port };
  const spec = view.endpoints.get(id)?.spec;
  const target = spec?.Ports.find(({ Port, Protocol }) => `${Port}` === port && Protocol === "tcp");
  if (spec === undefined || target === undefined) return undefined;
  const Resource = `Service ${spec.Namespace}/${spec.Name.split(".")[0]}`;
  return { subject: { Service: "", Resource }, port: `${target.TargetPort}` };
}
