import { formatRemedies } from "./explanations.ts";
import type { ClusterProblem, ProblemCode, ReportedProblem } from "./overview.ts";
import type { ServiceCondition } from "./workload/conditions.ts";

const TITLES: Readonly<Record<ProblemCode, string>> = {
  "no-leader": "No leader",
  "commits-stalled": "Writes do not commit",
  "redundancy-lost": "Redundancy lost",
  "health-unknown": "Health unknown",
  "calls-failing": "Node cannot call the servers",
  "server-unhealthy": "Server unhealthy",
  "data-damaged": "Damaged data",
  "data-mismatch": "Replicas differ",
  "data-replaced": "Server of a replaced history",
  "disk-low": "Disk nearly full",
  "store-full": "Store quota reached",
  "store-nearly-full": "Store nearly full",
  "history-dropped": "History dropped early",
  "node-down": "Node down",
  "node-draining": "Node draining",
  "node-drained": "Node drained",
  "engine-down": "Docker Engine down",
  "disk-pressure": "Node short of disk space",
  "backup-missed": "Backup missed",
  "receiver-failing": "Notifications not delivered",
  "check-failing": "Health check failing",
  unschedulable: "Cannot be scheduled",
  "dependency-unmet": "Waiting for dependency",
  "image-pull-failed": "Image pull failed",
  "out-of-memory": "Out of memory",
  "crash-loop": "Crash loop",
  "task-failed": "Task failed",
  "task-unhealthy": "Task unhealthy",
  "task-unready": "Task not ready",
  "replicas-missing": "Replicas missing",
  "update-paused": "Update paused",
  "update-stalled": "Update stalled",
  "update-rolled-back": "Update rolled back",
  "rollback-paused": "Rollback paused",
  "job-failed": "Job failed",
  "backup-failing": "Backups failing",
  "requests-failing": "Requests failing",
  "overlay-failing": "Overlay network failing",
  "proxy-failing": "Proxy does not answer",
  "dns-failing": "DNS does not answer",
  "encryption-failing": "Encryption key unusable",
  "port-closed": "Port closed",
  "route-broken": "Route broken",
  "route-closed": "Route closed",
  "route-conflict": "Route conflict",
  "policy-unenforced": "Policy not enforced",
  "certificate-invalid": "No valid certificate",
  "certificate-expiring": "Certificate expires soon",
  "certificate-not-issued": "Certificate not issued",
  "autoscaler-failing": "Autoscaler failing",
  "claim-unbound": "Claim has no volume",
  "deletion-stuck": "Deletion stuck",
  "schedule-blocked": "Schedule blocked",
  "stop-stuck": "Task does not stop",
  "workload-invalid": "Invalid workload",
};

/** The codes that say why the tasks of a service end. One turns into another as failures repeat. */
const FAILURE_CODES: ReadonlySet<ProblemCode> = new Set([
  "out-of-memory",
  "crash-loop",
  "task-failed",
  "task-unhealthy",
  "job-failed",
]);

/** The other codes whose task has run, so that its log may show the cause. */
const CODES_WITH_LOGS: ReadonlySet<ProblemCode> = new Set([
  "task-unready",
  "update-paused",
  "update-rolled-back",
  "rollback-paused",
]);

/** Maps a code to the code of the same problem at another stage. */
const STAGES: Readonly<Partial<Record<ProblemCode, ProblemCode>>> = {
  "server-unhealthy": "node-down",
  "node-drained": "node-draining",
  "requests-failing": "route-broken",
  "certificate-expiring": "certificate-invalid",
  "store-nearly-full": "store-full",
};

/**
 * Returns a problem's identity, such as `service/web/failing`. It depends only on the subject and
 * the kind of cause, so it survives task restarts and leader changes.
 */
export function getProblemId(problem: ClusterProblem): string {
  const { Code, Service, Node, Resource, Volume, Receiver } = problem;
  const cause = getCause(Code);
  if (Receiver !== undefined) return `receiver/${Receiver}/${cause}`;
  if (Volume !== undefined) return `volume/${Volume}/${cause}`;
  if (Resource !== undefined) return `${Resource.replace(" ", "/")}/${cause}`;
  if (Service !== "") return `service/${Service}/${cause}`;
  return Node === "" ? `cluster/${cause}` : `node/${Node}/${cause}`;
}

/** Reports whether a text can be the last part of a problem's ID. */
export function isProblemCause(text: string): boolean {
  return Object.keys(TITLES).some((code) => getCause(code as ProblemCode) === text);
}

function getCause(code: ProblemCode): string {
  return FAILURE_CODES.has(code) ? "failing" : (STAGES[code] ?? code);
}

/** Returns the condition of a service or an application that also has these problems. */
export function applyProblems<C extends ServiceCondition | null>(
  condition: C,
  problems: readonly ClusterProblem[],
): C | "degraded" | "failing" {
  const current = problems.filter(({ Recovered }) => Recovered !== true);
  if (current.length === 0 || condition === "failing") return condition;
  return current.some(({ Severity }) => Severity === "critical") ? "failing" : "degraded";
}

/** A problem in English. It may contain text from workloads, so escape it for its destination. */
export interface ProblemText {
  /** For example, `Crash loop`. */
  readonly title: string;
  /** The name of the service, node, volume or Kubernetes object, or `cluster`. */
  readonly subject: string;
  /** The subject, title and facts, such as `web: Crash loop (on node-1, exit code 3)`. */
  readonly headline: string;
  /** The reason, the remedies, and the same for each effect. */
  readonly details: readonly string[];
  /** The page that shows the cause, relative to `/ui/DATACENTER/`. */
  readonly path: string;
}

export function describeProblem(
  problem: ClusterProblem & Pick<ReportedProblem, "Effects">,
): ProblemText {
  const { Code, Service, Node, Resource, Volume, Message, Remedies = [], Effects = [] } = problem;
  // A newer server may send a code that this version does not know.
  const title = TITLES[Code] ?? Code;
  const subject = problem.Receiver ?? Volume ?? Resource ?? (Service || Node || "cluster");
  const facts = listFacts(problem).join(", ");
  const effects = Effects.map(describeProblem).flatMap(({ headline, details }) => [
    headline,
    ...details.map((line) => `  ${line}`),
  ]);
  return {
    title,
    subject,
    headline: `${subject}: ${title}${facts === "" ? "" : ` (${facts})`}`,
    details: [...(Message === "" ? [] : [Message]), ...formatRemedies(Remedies), ...effects],
    path: getProblemPath(problem),
  };
}

function listFacts(problem: ClusterProblem): readonly string[] {
  const { Service, Node, Count, Check, Image, Container, MemoryBytes, ExitCode } = problem;
  const { Ready, Desired } = problem;
  return [
    Check,
    Image,
    Container && `container ${Container}`,
    Service !== "" && Node !== "" && `on ${Node}`,
    MemoryBytes !== undefined && `limit ${Math.ceil(MemoryBytes / 2 ** 20)} MiB`,
    ExitCode !== undefined && `exit code ${ExitCode}`,
    Count > 1 && `×${Count}`,
    Desired !== undefined && `${Ready} of ${Desired} ready`,
    problem.Recovered === true && "recovered",
  ].filter((fact): fact is string => typeof fact === "string" && fact !== "");
}

/** Reports whether a problem's task has run, so that its log may show the cause. */
export function hasTaskLogs({ Code, TaskID, NeverStarted }: ClusterProblem): boolean {
  return (
    TaskID !== undefined && !NeverStarted && (FAILURE_CODES.has(Code) || CODES_WITH_LOGS.has(Code))
  );
}

function getProblemPath(problem: ClusterProblem): string {
  const { Code, Service, Node, TaskID, Container, PreviousRun } = problem;
  if (problem.Volume !== undefined) return `volumes/${encodeURIComponent(problem.Volume)}`;
  if (problem.Deleted === true) return "overview";
  if (/^(certificate|route)-/.test(Code) && (Service || problem.Resource || !Node)) return "routes";
  if (Service === "") {
    if (Node !== "") return `nodes/${encodeURIComponent(Node)}/health-checks`;
    const other = problem.Resource ?? problem.Receiver;
    return other === undefined ? "cluster" : "overview";
  }
  const service = `services/${encodeURIComponent(Service)}`;
  if (TaskID === undefined || !hasTaskLogs(problem)) return `${service}/instances`;
  const query = new URLSearchParams({
    task: TaskID,
    ...(Container !== undefined && { container: Container }),
    ...(PreviousRun === true && { previous: "1" }),
  });
  return `${service}/logs?${query}`;
}
