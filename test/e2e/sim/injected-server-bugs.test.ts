import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { StateMachine } from "../../../src/cluster/raft/index.ts";
import type { MaybeAsync } from "../../../src/lib/util/maybe-async.ts";
import type {
  MethodName,
  MethodRequest,
  MethodResponse,
  RpcBackend,
} from "../../../src/model/index.ts";
import { type FaultProfile, NO_FAULTS } from "../../sim/fault-profile.ts";
import { firstFailure } from "../../sim/first-failure.ts";
import { ServerWorld } from "../../sim/server/server-world.ts";
import type { ServerBugHooks } from "../../sim/server/sim-server.ts";

/** A bug injected into full servers, and the invariant that must detect it. */
interface InjectedBug {
  readonly bug: string;
  readonly caughtBy: RegExp;
  readonly weather?: Partial<FaultProfile>;
  readonly plant: ServerBugHooks;
}

const MAX_SEEDS = 20;

/** Wraps a backend to override some calls. */
function overrideBackend(
  backend: RpcBackend,
  override: (method: MethodName, request: unknown) => MaybeAsync<unknown> | undefined,
): RpcBackend {
  return {
    call: async <M extends MethodName>(
      method: M,
      request: MethodRequest<M>,
      onCancel?: (cancel: () => void) => void,
    ): Promise<MethodResponse<M>> => {
      const overridden = override(method, request);
      return overridden === undefined
        ? backend.call(method, request, onCancel)
        : ((await overridden) as MethodResponse<M>);
    },
    saveSnapshot: (request) => backend.saveSnapshot(request),
    restoreSnapshot: (request) => backend.restoreSnapshot(request),
  };
}

function overrideMachine(machine: StateMachine, override: Partial<StateMachine>): StateMachine {
  return {
    apply: (index, data) => machine.apply(index, data),
    applied: (upTo) => machine.applied(upTo),
    snapshot: () => machine.snapshot(),
    restore: (read, meta) => machine.restore(read, meta),
    ...override,
  };
}

const INJECTED_BUGS: readonly InjectedBug[] = [
  {
    bug: "commits stop waking watchers",
    caughtBy: /watches.*slept on/s,
    // Enable clock jumps only to disable the orchestrator, whose checks would otherwise fail first.
    // The interval is longer than any run, so the clock never actually jumps.
    weather: { wallStepEveryMs: 3_600_000 },
    plant: {
      machine: (machine) => {
        let commits = 0;
        return overrideMachine(machine, {
          applied: (upTo) => {
            commits++;
            if (commits < 40) machine.applied(upTo);
          },
        });
      },
    },
  },
  {
    bug: "a snapshot from the leader is never restored",
    caughtBy: /^convergence: not within/,
    weather: { crashEveryMs: 800, downMs: [300, 1_500] },
    plant: {
      machine: (machine) =>
        overrideMachine(machine, { restore: () => new Promise(() => undefined) }),
    },
  },
  {
    bug: "lock-delay is ignored",
    caughtBy: /lock-delay/,
    plant: {
      hub: (hub) => {
        hub.lockDelays.hold = () => undefined;
      },
    },
  },
  {
    bug: "session renewals are acknowledged but not applied",
    caughtBy: /sessions/,
    plant: {
      backend: (backend) =>
        overrideBackend(backend, (method, request) =>
          method === "Session.Renew"
            ? respondAsGet(backend, request as MethodRequest<"Session.Renew">)
            : undefined,
        ),
    },
  },
  {
    bug: "applying a command gives different results on different servers",
    caughtBy: /state-machine safety|nobody had written it/,
    plant: {
      machine: (machine, process) =>
        overrideMachine(machine, {
          apply: (index, data) =>
            machine.apply(
              index,
              Buffer.from(
                Buffer.from(data).toString("latin1").replace("v21", `v2${process.number}`),
                "latin1",
              ),
            ),
        }),
    },
  },
  {
    bug: "default reads are served as stale reads",
    caughtBy: /linearizability/,
    weather: { latencyMs: [5, 40] },
    plant: {
      backend: (backend) =>
        overrideBackend(backend, (method, request) => {
          if (method !== "KV.Get") return undefined;
          const { options, ...rest } = request as MethodRequest<"KV.Get">;
          return options.consistency === "default"
            ? backend.call("KV.Get", { ...rest, options: { ...options, consistency: "stale" } })
            : undefined;
        }),
    },
  },
  {
    bug: "a transaction is not atomic",
    caughtBy: /linearizability: key "pair"/,
    plant: {
      backend: (backend) =>
        overrideBackend(backend, (method, request) => {
          if (method !== "Txn.Apply") return undefined;
          const { ops, options } = request as MethodRequest<"Txn.Apply">;
          return applySequentially(
            backend,
            ops.map((op) => ({ ops: [op], options })),
          );
        }),
    },
  },
  {
    bug: "a healthy member is recorded with status warning",
    caughtBy: /members: s\d is not well in the catalog/,
    plant: {
      machine: (machine) =>
        overrideMachine(machine, {
          apply: (index, data) => {
            const text = Buffer.from(data).toString("latin1");
            if (!text.includes("serfHealth")) return machine.apply(index, data);
            // The word "passing" is both a check status and the name of a weight. Replace only the
            // status; the weight name is followed by a number.
            const ill = text.replaceAll(/passing(.)/gs, (weight, next: string) =>
              next === "\u0001" ? weight : `warning${next}`,
            );
            return machine.apply(index, Buffer.from(ill, "latin1"));
          },
        }),
    },
  },
  {
    bug: "catalog removals are not remembered",
    caughtBy: /removals: owned-\d+ of s\d is in the catalog/,
    plant: {
      // Turn a permanent removal (command 13) into a deregistration by the owner (command 6).
      machine: (machine) =>
        overrideMachine(machine, {
          apply: (index, data) =>
            machine.apply(index, data[0] === 13 ? Buffer.from([6, ...data.subarray(1)]) : data),
        }),
    },
  },
  {
    bug: "a service removal is acknowledged but not applied",
    caughtBy: /services: svc\d is to have/,
    plant: {
      backend: (backend) =>
        overrideBackend(backend, (method, request) => {
          if (method !== "Swarm.Request") return undefined;
          return (request as MethodRequest<"Swarm.Request">).request.method === "DELETE"
            ? Promise.resolve({ status: 200, body: undefined })
            : undefined;
        }),
    },
  },
  {
    bug: "some writes are acknowledged but not applied",
    caughtBy: /linearizability/,
    plant: {
      backend: (backend) => {
        let writes = 0;
        return overrideBackend(backend, (method, request) => {
          if (method !== "KV.Apply") return undefined;
          // A falsely granted lock could trigger the session invariant first.
          if ((request as MethodRequest<"KV.Apply">).write.verb !== "set") return undefined;
          writes++;
          return writes % 20 === 0 ? Promise.resolve(true) : undefined;
        });
      },
    },
  },
];

describe("a bug injected into full servers", () => {
  for (const planted of INJECTED_BUGS) {
    it(`is caught: ${planted.bug}`, async () => {
      const { plant, weather } = planted;
      const world = (seed: number): ServerWorld =>
        new ServerWorld({ ...plant, seed, servers: 3, weather: { ...NO_FAULTS, ...weather } });
      const failure = await firstFailure({ seeds: MAX_SEEDS, stormMs: 4_000, world });
      assert.match(failure?.message ?? `not caught in ${MAX_SEEDS} seeds`, planted.caughtBy);
    });
  }
});

async function respondAsGet(
  backend: RpcBackend,
  { id, options }: MethodRequest<"Session.Renew">,
): Promise<MethodResponse<"Session.Renew">> {
  const reading = {
    ...options,
    consistency: "default",
    maxStaleMs: undefined,
    minIndex: 0,
    maxWaitMs: 0,
    filter: "",
  } as const;
  return (await backend.call("Session.Get", { id, options: reading })).value;
}

async function applySequentially(
  backend: RpcBackend,
  requests: readonly MethodRequest<"Txn.Apply">[],
): Promise<MethodResponse<"Txn.Apply">> {
  for (const request of requests) await backend.call("Txn.Apply", request);
  return { results: [], errors: [] };
}
