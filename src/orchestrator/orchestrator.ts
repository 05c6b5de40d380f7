import { KvorumError } from "../lib/util/errors.ts";
import type { Scope } from "../lib/util/scope.ts";
import { SerialQueue } from "../lib/util/serial-queue.ts";
import type { OrchestratorContext, OrchestratorPort } from "../server/index.ts";
import { Admissions } from "./admissions.ts";
import { Attachments } from "./attachments.ts";
import { endRotations } from "./authority-rotation.ts";
import { requestHandler } from "./control/index.ts";
import { Controllers } from "./controllers.ts";
import { type ClusterOptions, foundCluster } from "./founding.ts";
import { maxWaitingRequests } from "./limits.ts";
import { LogExchange } from "./log-exchange.ts";
import { Reports } from "./reports.ts";
import { followRoles } from "./roles.ts";
import { TrafficDirectory } from "./traffic-directory.ts";

/** Joins what the leader does for the swarm: its rows, its controllers, requests of the Engine API, admissions and reports. */
export function createOrchestrator(context: OrchestratorContext, options: ClusterOptions = {}): OrchestratorPort {
  // A request is checked against what stands in the store: nobody else may write between the check and the write.
  const requests = new SerialQueue(maxWaitingRequests);
  const admissions = new Admissions(context, requests);
  const controllers = new Controllers(context);
  const attachments = new Attachments(context, controllers);
  const reports = new Reports(context);
  const logs = new LogExchange(context.platform.clock);
  const traffic = new TrafficDirectory(context);
  /** The latest term in which this server has applied all earlier writes and the swarm exists. */
  let readyTerm: Scope | undefined;
  /** Before that it would refuse what is right, or answer from the past. Whoever asks a server that does not lead yet is held, and asks again. */
  const onceReady =
    <Args extends unknown[], Answer>(take: (...args: Args) => Promise<Answer>) =>
    async (...args: Args): Promise<Answer> => {
      if (readyTerm === undefined || readyTerm.closed) throw new KvorumError("not-leader", "The new leader is not ready yet");
      return take(...args);
    };
  const handle = requestHandler(context, traffic);
  return {
    tellLogs: (session, pieces) => logs.tell(session, pieces),
    takeLogs: (request) => logs.take(request),
    attach: onceReady((request) => attachments.attach(request)),
    nameAttached: onceReady((request) => attachments.name(request)),
    detach: onceReady((request) => attachments.detach(request)),
    traffic: (request) => traffic.changes(request),
    retire: (request) => traffic.retire(request),
    async start(term: Scope) {
      traffic.open();
      term.defer(() => traffic.close());
      term.defer(() => logs.close());
      await foundCluster(context, options);
      if (term.closed) return;
      readyTerm = term;
      followRoles(context, term);
      endRotations(context, term);
      controllers.start(term);
    },
    // Whoever only looks has no need to wait.
    request: onceReady((request, checkHost) => (request.method === "GET" ? handle(request, checkHost) : requests.run(() => handle(request, checkHost)))),
    // Tasks that it has not applied yet it would take for tasks that are gone, and the report for done.
    report: onceReady((report) => reports.take(report)),
    admit: onceReady((admission) => admissions.take(admission)),
  };
}
