import type { Clock, Histogram, Metrics } from "../lib/platform/index.ts";
import { assertNever } from "../lib/util/assert.ts";
import type { AclTable } from "../model/index.ts";
import type { Command, CommandObserver, StateStore } from "./state/index.ts";

const ACL_TIMER_NAMES: { readonly [T in AclTable]: string } = {
  aclTokens: "acl.token",
  aclPolicies: "acl.policy",
  aclRoles: "acl.role",
  aclAuthMethods: "acl.authmethod",
  aclBindingRules: "acl.bindingrule",
};

/** The timers that exist from startup, with their `op` labels. Others appear at their first use. */
const INITIAL_TIMERS: Readonly<Record<string, readonly string[]>> = {
  kvs: ["set", "cas", "lock", "unlock", "delete", "delete-cas", "delete-tree"],
  session: ["create", "destroy"],
  register: [""],
  deregister: [""],
  txn: [""],
};

/** Times each applied command under Consul's `fsm.*` name for it. */
export class CommandTimers implements CommandObserver {
  readonly #clock: Clock;
  readonly #metrics: Metrics;
  /** Timers by name, and then by `op` label. */
  readonly #timers = new Map<string, Map<string, Histogram>>();
  #running: Histogram | undefined;
  #startedAt = 0;

  constructor({ clock, metrics }: { readonly clock: Clock; readonly metrics: Metrics }) {
    this.#clock = clock;
    this.#metrics = metrics;
    for (const [name, ops] of Object.entries(INITIAL_TIMERS))
      for (const op of ops) this.#getTimer(name, op);
  }

  begin(command: Command, state: StateStore): void {
    this.#running = this.#selectTimer(command, state);
    this.#startedAt = this.#clock.now();
  }

  end(): void {
    this.#running?.observe(this.#clock.now() - this.#startedAt);
  }

  #selectTimer({ type, body }: Command, state: StateStore): Histogram {
    switch (type) {
      case "kv.write":
        return this.#getTimer("kvs", body.verb);
      case "kv.expire":
        return this.#getTimer("kvs", "expire");
      case "kv.reap":
      case "kv.compact":
      case "catalog.reap":
        return this.#getTimer("tombstone", "reap");
      case "session.create":
        return this.#getTimer("session", "create");
      case "session.destroy":
        return this.#getTimer("session", "destroy");
      case "catalog.register":
      case "catalog.sync":
        return this.#getTimer("register");
      case "catalog.maintain":
        return this.#getTimer(body.isActive ? "register" : "deregister");
      case "catalog.deregister":
      case "catalog.dismiss":
      case "catalog.remove":
        return this.#getTimer("deregister");
      case "txn":
      case "txn.remove":
        return this.#getTimer("txn");
      case "autopilot.set":
        return this.#getTimer("autopilot");
      case "coordinates.update":
        return this.#getTimer("coordinate.batch-update");
      case "query.set": {
        const isNew = state.tables.queries.rows.get(body.query.id) === undefined;
        return this.#getTimer("prepared-query", isNew ? "create" : "update");
      }
      case "query.delete":
        return this.#getTimer("prepared-query", "delete");
      case "acl.write": {
        const [change] = body.changes;
        const op = change !== undefined && "delete" in change ? "delete" : "upsert";
        return this.#getTimer(ACL_TIMER_NAMES[change?.table ?? "aclTokens"], op);
      }
      case "config.write": {
        const [change] = body.changes;
        if (change === undefined) return this.#getTimer("config_entry");
        if ("put" in change) return this.#getTimer(`config_entry.${change.put.kind}`, "upsert");
        const [kind] = change.delete.split("/");
        return this.#getTimer(`config_entry.${kind}`, "delete");
      }
      case "history.retain":
      case "history.trim":
      case "history.purge":
        return this.#getTimer("history");
      case "notify.write":
      case "losses.write":
        return this.#getTimer("notify");
      case "swarm.plan":
      case "swarm.write":
        return this.#getTimer("workload", "write");
      case "swarm.report":
        return this.#getTimer("workload", "report");
      case "restore":
        return this.#getTimer("restore", body.step);
      case "checkpoint":
      case "write.settle":
      case "version.raise":
        return this.#getTimer("version");
      default:
        return assertNever(type);
    }
  }

  #getTimer(name: string, op = ""): Histogram {
    const known = this.#timers.get(name)?.get(op);
    if (known !== undefined) return known;
    const timer = this.#metrics.histogram(
      `fsm.${name}`,
      "Time to apply one command of this type to the state, in milliseconds",
      op === "" ? {} : { op },
    );
    this.#timers.set(name, (this.#timers.get(name) ?? new Map()).set(op, timer));
    return timer;
  }
}
