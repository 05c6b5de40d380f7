import { unreachable } from "../../lib/util/assert.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { ServerContext } from "../context.ts";
import { endAbandonedRestore } from "../endpoints/snapshot.ts";
import type { LeaderParts } from "../endpoints/table.ts";
import { orchestratorContext } from "../orchestrator.ts";
import type { ServerOptions } from "../ports.ts";
import type { StateEvent } from "../state/index.ts";
import { keepAccess } from "./access.ts";
import { AclReplicator } from "./acl-replication.ts";
import { Addresses } from "./addresses.ts";
import { Autopilot } from "./autopilot.ts";
import { raiseClusterVersion, requireVersion } from "./cluster-version.ts";
import { CoordinateBatch } from "./coordinate-batch.ts";
import { Duties } from "./duties.ts";
import { MemberReconciler } from "./reconcile-members.ts";
import { reapRemovals } from "./removal-gc.ts";
import { SessionTimers } from "./session-ttl.ts";
import { TombstoneGc } from "./tombstone-gc.ts";

/** Makes the leader's duties and lets them hear of every commit; each runs while this server leads. */
export function startDuties(context: ServerContext, { hub, rpc, members: pool, orchestrator: make, datacenters }: ServerOptions, scope: Scope): LeaderParts {
  const orchestrator = make?.(orchestratorContext(context, pool));
  const replicator = new AclReplicator(context, datacenters);
  const timers = new SessionTimers(context, rpc.deadlines);
  const tombstones = new TombstoneGc(context);
  const autopilot = new Autopilot(context);
  const addresses = new Addresses(context);
  const members = new MemberReconciler(context);
  const coordinates = new CoordinateBatch(context);
  const tell = (event: StateEvent): void => {
    switch (event.kind) {
      case "session-created":
        return timers.reset(event.session);
      case "session-ended":
        return timers.cancel(event.id);
      case "tombstone":
        return tombstones.hint(event.index);
      case "lock-freed":
        return; // `StateHub` keeps the delay, on every server.
      case "happened":
        return; // for the journal
      case "restored":
        return; // All duties restart; see below.
      default:
        return unreachable(event);
    }
  };
  scope.use(hub.onEvents((events) => events.forEach(tell)));
  const duties = scope.use(
    new Duties(context, [
      { name: "cluster version", start: (term) => raiseClusterVersion(context, term) },
      { name: "restores", start: () => endAbandonedRestore(context) },
      { name: "session timers", start: (term) => timers.start(term) },
      { name: "tombstones", start: (term) => tombstones.start(term) },
      { name: "removals", start: (term) => reapRemovals(context, term) },
      { name: "addresses", start: (term) => addresses.start(term) },
      { name: "coordinates", start: (term) => coordinates.start(term) },
      { name: "members", start: (term) => members.start(term) },
      { name: "autopilot", start: (term) => autopilot.start(term) },
      requireVersion(context, 1, { name: "access control", start: (term) => keepAccess(context, term) }),
      { name: "replication of access control", start: (term) => replicator.start(term) },
      ...(orchestrator === undefined ? [] : [requireVersion(context, 1, { name: "orchestrator", start: (term) => orchestrator.start(term) })]),
    ]),
  );
  scope.use(hub.onReplaced(() => duties.restart()));
  return { context, duties, timers, autopilot, coordinates, orchestrator, replicator };
}
