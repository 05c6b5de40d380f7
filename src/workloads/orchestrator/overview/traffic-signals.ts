import {
  type ClusterProblem,
  type Explanation,
  explain,
  quote,
  toProblemText,
} from "../../../model/index.ts";
import {
  getNodeName,
  type NodeRow,
  type RequestCounts,
  type RequestKind,
  type RoutingUpdateRequest,
  type TrafficSignals,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import { REQUEST_CHECK_INTERVAL_MS, type RequestSource } from "../plan/index.ts";
import { getNodeCondition } from "./node.ts";
import { listOverlayProblems } from "./overlay-losses.ts";
import { listRequestProblems } from "./request-failures.ts";
import { listSilentPortProblems } from "./silent-ports.ts";

/** A node reports every 10 s. After this long without a report, its traffic is unknown. */
const REPORT_LIFETIME_MS = 30_000;
/** A sender that has stopped is silent for this long before its neighbors report a loss. */
const SENDER_LIFETIME_MS = 15_000;
/** The time in which the nodes find a new leader and send it their first reports. */
const FIRST_REPORTS_MS = 5_000;
const NODES_PER_STEP = 256;

interface Report extends TrafficSignals {
  readonly at: number;
}

/** Holds the nodes' latest traffic signals for one leadership term, and derives their problems. */
export class TrafficSignalStore {
  readonly #context: OrchestratorContext;
  readonly #reports = new Map<string, Report>();
  /** When this server became the leader, or `undefined` if it is not. */
  #openedAt: number | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /** Accepts reports until the result is disposed of. */
  open(): Disposable {
    this.#openedAt = this.#context.platform.clock.now();
    return {
      [Symbol.dispose]: () => {
        this.#openedAt = undefined;
        this.#reports.clear();
      },
    };
  }

  record({ nodeId, signals }: Pick<RoutingUpdateRequest, "nodeId" | "signals">): void {
    if (this.#openedAt === undefined) return;
    const isNew = !this.#reports.has(nodeId);
    this.#reports.set(nodeId, { requests: [], ...signals, at: this.#context.platform.clock.now() });
    if (isNew) this.#forgetRemovedNodes();
  }

  /** Sums the recent requests to these services and endpoints over all nodes. */
  countRequests(ids: ReadonlySet<string>): RequestCounts {
    const counts = { total: 0, failed: 0 };
    for (const { requests } of this.#listCurrent(REPORT_LIFETIME_MS).values())
      for (const { upstream, total, failed } of requests) {
        if (!ids.has(getBackendId(upstream))) continue;
        counts.total += total;
        counts.failed += failed;
      }
    return counts;
  }

  /**
   * Lists a service's routed requests on all nodes, with their ages as of now. Returns `undefined`
   * right after an election, when the nodes may not have reported yet.
   */
  readonly listRevisionRequests: RequestSource = (serviceId) => {
    const now = this.#context.platform.clock.now();
    if (this.#openedAt === undefined || now - this.#openedAt < FIRST_REPORTS_MS) return undefined;
    return [...this.#listCurrent(REPORT_LIFETIME_MS).values()].flatMap(({ requests, at }) => {
      const ageSeconds = Math.floor((now - at) / 1000);
      return requests
        .filter(({ upstream }) => getBackendId(upstream) === serviceId)
        .map(({ revisions = [], ...signal }) => ({
          ...signal,
          revisions: revisions.map((one) => ({
            ...one,
            idleSeconds: one.idleSeconds + ageSeconds,
            ...(one.kinds && { kinds: one.kinds.map((kind) => addAge(kind, now - at)) }),
          })),
        }));
    });
  };

  /** Shortens the poll of a node that routes to an updating service, so that it reports sooner. */
  limitPoll(poll: RoutingUpdateRequest): RoutingUpdateRequest {
    const { services } = this.#context.view();
    const isAwaited = poll.signals?.requests.some(
      ({ upstream, revisions, probes }) =>
        (revisions ?? probes) !== undefined &&
        services.get(getBackendId(upstream))?.updateStatus?.state === "updating",
    );
    return isAwaited ? { ...poll, waitMs: Math.min(poll.waitMs, REQUEST_CHECK_INTERVAL_MS) } : poll;
  }

  /** `known` has the problems of the replicated state, which may explain the failures. */
  listServiceProblems(known: readonly ClusterProblem[]): readonly ClusterProblem[] {
    return listRequestProblems(this.#context.view(), this.#listCurrent(REPORT_LIFETIME_MS), known);
  }

  *listNodeProblems(): Generator<void, readonly ClusterProblem[]> {
    const view = this.#context.view();
    const current = this.#listCurrent(REPORT_LIFETIME_MS);
    const problems = listOverlayProblems(view, current, this.#listCurrent(SENDER_LIFETIME_MS));
    problems.push(...listSilentPortProblems(view, current));
    let count = 0;
    for (const [id, row] of view.nodes.entries()) {
      if (++count % NODES_PER_STEP === 0) yield;
      const add = (
        Code: ClusterProblem["Code"],
        reason: Explanation,
        ...Remedies: Explanation[]
      ): void => {
        const Severity = Code === "health-unknown" ? "warning" : "critical";
        problems.push({
          Code,
          Severity,
          Service: "",
          Node: getNodeName(row),
          Count: 1,
          ...toProblemText(reason),
          Remedies,
        });
      };
      const { proxyError, dnsError, overlay } = current.get(id) ?? {};
      if (proxyError !== undefined) add("proxy-failing", quote(proxyError));
      if (dnsError !== undefined) add("dns-failing", quote(dnsError));
      if (overlay?.isForwardingOff === true) {
        const params = { node: getNodeName(row), command: "sudo sysctl -w net.ipv4.ip_forward=1" };
        add("overlay-failing", explain("forwarding-off"), explain("fix-forwarding", params));
      }
      if (overlay?.error !== undefined)
        add("health-unknown", explain("overlay-untested", { text: overlay.error }));
      if (!current.has(id) && this.#isReportDue(row))
        add("health-unknown", explain("traffic-unreported"));
    }
    return problems;
  }

  /** Gives a node time to report after an election, and after it has joined or returned. */
  #isReportDue(node: NodeRow): boolean {
    const { clock } = this.#context.platform;
    if (this.#openedAt === undefined || !isPresent(node)) return false;
    const unchangedMs = Math.abs(clock.wall() - node.updatedAt);
    return Math.min(clock.now() - this.#openedAt, unchangedMs) > REPORT_LIFETIME_MS;
  }

  #listCurrent(maxAgeMs: number): ReadonlyMap<string, Report> {
    const { nodes } = this.#context.view();
    const cutoff = this.#context.platform.clock.now() - maxAgeMs;
    return new Map(
      [...this.#reports].filter(([id, { at }]) => at >= cutoff && isPresent(nodes.get(id))),
    );
  }

  #forgetRemovedNodes(): void {
    const { nodes } = this.#context.view();
    if (this.#reports.size <= nodes.size) return;
    for (const id of this.#reports.keys())
      if (nodes.get(id) === undefined) this.#reports.delete(id);
  }
}

function addAge(kind: RequestKind, ms: number): RequestKind {
  const { successAgeMs, failureAgesMs } = kind;
  return {
    ...kind,
    successAgeMs: successAgeMs === undefined ? undefined : successAgeMs + ms,
    failureAgesMs: failureAgesMs.map((age) => age + ms),
  };
}

function getBackendId(upstream: string): string {
  return upstream.slice(0, upstream.lastIndexOf(":"));
}

function isPresent(node: NodeRow | undefined): boolean {
  return node?.status.state === "ready" && getNodeCondition(node) !== "restarting";
}
