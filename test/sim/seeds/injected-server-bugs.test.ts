import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type {
  MethodName,
  MethodRequest,
  MethodResponse,
  RpcBackend,
} from "../../../src/model/index.ts";
import { getCommandOffset } from "../../../src/server/state/command-codec.ts";
import { READ } from "../../unit/cluster/rpc/helpers.ts";
import { runInSandbox, type WorldModules } from "../sandbox/sandbox.ts";
import { planPlainCluster } from "../scenarios/scenario.ts";
import type { AgentWorld } from "../world/world.ts";

/** Changes a world, or the copy of the modules that only this world uses. */
type Plant = (world: AgentWorld, modules: WorldModules) => void;

/** A bug injected into whole agents, and the invariant that must detect it. */
interface InjectedBug {
  readonly bug: string;
  readonly features: readonly string[];
  readonly caughtBy: RegExp;
  readonly plant: Plant;
}

const MAX_SEEDS = 10;
const STORM_MS = 8_000;

/** Replaces a method on every agent. If `override` returns `undefined`, the call proceeds. */
function overrideCall<M extends MethodName>(
  name: M,
  override: (request: MethodRequest<M>, call: RpcBackend["call"]) => unknown,
): Plant {
  const install = (backend: RpcBackend): void => {
    const call = backend.call.bind(backend);
    const replacement = (method: M, request: MethodRequest<M>, ...rest: []): unknown =>
      (method === name ? override(request, call) : undefined) ?? call(method, request, ...rest);
    Object.assign(backend, { call: replacement });
  };
  return ({ features, agents }) =>
    features.set("bug", {
      async setUp() {
        for (const { running } of agents) install(running?.backend ?? assert.fail());
      },
    });
}

/** Edits each command, as Latin-1 text, before a server applies it. */
function editCommands(edit: (command: string, isFirstServer: boolean) => string): Plant {
  return (world, { StateStore }) => {
    const { applyPart } = StateStore.prototype;
    StateStore.prototype.applyPart = function (index, data) {
      const isFirstServer = world.getAgent(0).server?.state === this;
      const offset = getCommandOffset(data);
      const text = Buffer.from(data).toString("latin1");
      const edited = text.slice(0, offset) + edit(text.slice(offset), isFirstServer);
      return applyPart.call(this, index, Buffer.from(edited, "latin1"));
    };
  };
}

const INJECTED_BUGS: readonly InjectedBug[] = [
  {
    bug: "commits stop waking watchers",
    features: ["store"],
    caughtBy: /^watches\//,
    plant: (_world, { WatchSet }) => {
      const { wait } = WatchSet.prototype;
      WatchSet.prototype.wait = function () {
        return wait.call(this, () => undefined);
      };
    },
  },
  {
    bug: "a snapshot from the leader is never restored",
    features: [],
    caughtBy: /^convergence: s\d/,
    plant: (world, { StateStore }) => {
      StateStore.prototype.restore = () => new Promise(() => undefined);
      world.features.set("bug", { setUp: () => leaveFollowerBehind(world) });
    },
  },
  {
    bug: "lock-delay is ignored",
    features: ["store"],
    caughtBy: /^locks\/handover/,
    plant: (_world, { LockDelayTracker }) => {
      LockDelayTracker.prototype.isDelayed = () => false;
    },
  },
  {
    bug: "session renewals are acknowledged but not applied",
    features: ["store"],
    caughtBy: /^locks\//,
    plant: overrideCall(
      "Session.Renew",
      async ({ id }, call) => (await call("Session.Get", { id, options: READ })).value,
    ),
  },
  {
    bug: "applying a command gives different results on different servers",
    features: [],
    caughtBy: /^state-machine safety/,
    plant: editCommands((command, isFirst) =>
      isFirst ? command.replace("alive", "awake") : command,
    ),
  },
  {
    bug: "consistent reads are served as stale reads",
    features: ["objects"],
    caughtBy: /^objects: catalog/,
    plant: overrideCall("Catalog.ServiceNodes", (request, call) =>
      call("Catalog.ServiceNodes", {
        ...request,
        options: { ...request.options, consistency: "stale" },
      }),
    ),
  },
  {
    bug: "a transaction is not atomic",
    features: ["store"],
    caughtBy: /^writes\//,
    plant: overrideCall("Txn.Apply", async ({ ops, options }, call) => {
      const parts: MethodResponse<"Txn.Apply">[] = [];
      for (const op of ops) parts.push(await call("Txn.Apply", { ops: [op], options }));
      return {
        results: parts.flatMap(({ results }) => results),
        errors: parts.flatMap(({ errors }) => errors),
      };
    }),
  },
  {
    bug: "a healthy member is recorded with status warning",
    features: [],
    caughtBy: /its serfHealth is warning/,
    // The word "passing" is also the name of a weight, which is followed by a number.
    plant: editCommands((command) =>
      command.replaceAll(/passing(.)/gs, (weight, next: string) =>
        next === "\u0001" ? weight : `warning${next}`,
      ),
    ),
  },
  {
    bug: "catalog removals are not remembered",
    features: ["registrations"],
    caughtBy: /registrations: owned-\d+ of \w+ is in the catalog/,
    // Turn a permanent removal (command 13) into a deregistration by the owner (command 6).
    plant: editCommands((command) =>
      command.charCodeAt(0) === 13 ? `\u0006${command.slice(1)}` : command,
    ),
  },
  {
    bug: "servers send no invalidations",
    features: ["kept-answers"],
    caughtBy: /^kept-answers\/(age|order)/,
    plant: (_world, { AnswerTracker }) => {
      AnswerTracker.prototype.invalidate = () => {};
    },
  },
  {
    bug: "kept answers ignore changes of permissions",
    features: ["kept-answers", "acls"],
    caughtBy: /has outlasted its permissions/,
    plant: (_world, { AnswerTracker }) => {
      AnswerTracker.prototype.checkTokens = () => {};
    },
  },
  {
    bug: "an agent trusts its answers without a lease",
    features: ["kept-answers", "partitions"],
    caughtBy: /^kept-answers\/(age|order)|does not show its own change/,
    plant: (_world, { AnswerLease }) => {
      AnswerLease.prototype.check = () => true;
    },
  },
  {
    bug: "an agent misses the last edit of a difference",
    features: ["held-lists"],
    caughtBy: /shows \S+ for \/v1\/\S+ at \d+, instead of/,
    plant: (_world, { HeldList }) => {
      const { edit } = HeldList.prototype;
      HeldList.prototype.edit = function (edits, added, version) {
        return edit.call(this, edits.slice(0, -1), added, version);
      };
    },
  },
  {
    bug: "differences ignore ACLs",
    features: ["held-lists", "acls"],
    caughtBy: /shows \S+ for \/v1\/\S+ at \d+, instead of/,
    plant: (_world, { AclEnforcer }) => {
      AclEnforcer.prototype.filter = (_method, _request, _requester, value) => value;
    },
  },
  {
    bug: "writes are acknowledged but not applied",
    features: ["store"],
    caughtBy: /^writes\/linearizable/,
    plant: overrideCall("KV.Apply", ({ write }) => (write.verb === "set" ? true : undefined)),
  },
];

/** Stops a follower, and compacts the entries that it misses. */
async function leaveFollowerBehind(world: AgentWorld): Promise<void> {
  const leader = world.leader() ?? assert.fail();
  world.servers.find((server) => server !== leader)?.crash(false);
  await world.scheduler.sleep(5_000);
  for (let key = 0; key < 50; key++) await leader.http("PUT", `/v1/kv/${key}`);
  await leader.server?.raft.snapshotNow();
}

async function runSeeds({ features, plant }: InjectedBug): Promise<void> {
  for (let seed = 1; seed <= MAX_SEEDS; seed++)
    await runInSandbox({ seed }, (modules, sandbox) => {
      const limits = { clients: 1, stormMs: STORM_MS, convergesWithinMs: 20_000 };
      const world = new modules.AgentWorld(sandbox, {
        ...planPlainCluster(seed, features),
        ...limits,
      });
      plant(world, modules);
      return world.run();
    });
}

describe("a bug injected into whole agents", () => {
  for (const injected of INJECTED_BUGS)
    it(`is caught: ${injected.bug}`, () =>
      assert.rejects(runSeeds(injected), { message: injected.caughtBy }));
});
