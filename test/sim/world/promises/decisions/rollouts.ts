// Each promise has its own fleet, and `RolloutRules` checks all rules on every fleet.
import assert from "node:assert/strict";
import type { ConsumerList } from "../../../../../src/lib/util/consumers.ts";
import type { ClusterProblem } from "../../../../../src/model/index.ts";
import type { WorldAgent } from "../../interfaces.ts";
import { describeResult } from "../../requests.ts";
import { Fleet } from "../../rollouts/fleet.ts";
import type { Instance } from "../../rollouts/instance.ts";
import { isGood, type ReleaseKind } from "../../rollouts/program.ts";
import { broken, unsure } from "../findings.ts";
import type { Decision, Finding } from "../interfaces.ts";
import type { Commitment, OperatedCluster } from "../site/cluster.ts";

/** Selects these promises. They take minutes for each event, so they have runs of their own. */
export const ROLLOUT_PATTERN = "^rollouts: ";

const FAILURES: readonly ReleaseKind[] = ["crash", "late-crash"];
/** Higher than the number of any other disk. */
const FIRST_DISK = 1_000;
/** Covers the time that a program takes to exit. */
const RETRY_COMMAND_MS = 5_000;

const COMMON = {
  methods: [],
  endedBy: [],
  vias: ["http"],
  // A new leader's wait, a lost agent's turn, the memory of a rejection, and the rollout itself.
  patienceMs: 300_000,
} as const;

const TURNS: Commitment = {
  ...COMMON,
  name: "rollouts: a change reaches all instances, and stops at most a batch",
  methods: ["Consumers.Report"],
  async prepare(cluster) {
    const growing = await deploy(cluster, "growing", 8);
    const fixed = await deploy(cluster, "fixed", 5, 2);
    const probeGrowing = createProbe(cluster, growing, "good");
    const probeFixed = createProbe(cluster, fixed, "good");
    return {
      async begin() {
        for (const fleet of [growing, fixed]) await publish(cluster, fleet, "good");
      },
      probe: async (...args) => (await probeGrowing(...args)) ?? probeFixed(...args),
    };
  },
};

const LOST_HOLDER: Commitment = {
  ...COMMON,
  name: "rollouts: an instance that dies or hangs in its turn does not hold the others",
  // A program that does not exit keeps its turn for five minutes.
  patienceMs: COMMON.patienceMs + 300_000,
  async prepare(cluster) {
    const fleet = await deploy(cluster, "lost", 3);
    let victim: Instance | undefined;
    return {
      async begin() {
        victim?.reboot();
        const fault = cluster.site.random.pick(["kill", "kill", "freeze", "blockExit"] as const);
        fleet.onRestart = (instance) => {
          cluster.site.trace(`${fault}: ${instance.name}`);
          fleet.onRestart = undefined;
          victim = instance;
          instance[fault]();
        };
        await publish(cluster, fleet, "good");
      },
      probe: createProbe(cluster, fleet, "good"),
    };
  },
};

const FIRST_FAILURE: Commitment = {
  ...COMMON,
  name: "rollouts: bad settings reach one instance, which returns to those that worked",
  async prepare(cluster) {
    const { random } = cluster.site;
    const fleet = await deploy(cluster, "stopped", 8);
    // A restore then brings bad settings back, with an index that is older than the good ones'.
    await publish(cluster, fleet, "crash");
    const overtake = ({ agent }: Instance): void => {
      if (fleet.live.filter(({ program }) => program?.isDownForChange).length < 2) return;
      fleet.onRestart = undefined;
      const body = fleet.createDocument(random.pick(FAILURES));
      void agent.http("PUT", `/v1/kv/${fleet.key}`, { body });
    };
    return {
      // Half of the bad changes arrive while a batch is stopping for a good one.
      begin() {
        fleet.onRestart = random.chance(0.5) ? overtake : undefined;
        return publish(cluster, fleet, fleet.onRestart ? "good" : random.pick(FAILURES));
      },
      probe: createProbe(cluster, fleet, "crash"),
    };
  },
};

const GROWING_PAUSE: Commitment = {
  ...COMMON,
  name: "rollouts: one instance tries again, with a growing pause",
  async prepare(cluster) {
    const fleet = await deploy(cluster, "pauses", 3);
    let before = { release: "", failures: 0 };
    return {
      async begin() {
        if (countFailures(fleet) >= 3) await publish(cluster, fleet, "crash");
        before = { release: fleet.stored, failures: countFailures(fleet) };
      },
      probe: createProbe(cluster, fleet, "crash"),
      async control() {
        // The setup waits for no pause.
        if (before.release === "") return undefined;
        const earlier = Math.max(1, before.release === fleet.stored ? before.failures : 0);
        return countFailures(fleet) > earlier ? undefined : unsure("no instance tries again");
      },
    };
  },
};

const RETRY_COMMAND: Commitment = {
  ...COMMON,
  name: "rollouts: an instance tries again at once on request",
  methods: ["Consumers.Retry"],
  async prepare(cluster) {
    const { site } = cluster;
    const fleet = await deploy(cluster, "retried", 2);
    await publish(cluster, fleet, "crash");
    const control = async (agent: WorldAgent): Promise<Finding> => {
      // The leader lists a killed instance until it has missed it, but that one cannot try again.
      if (!fleet.rules.hasLiveFailure(fleet.stored)) return unsure("the failed instance has died");
      const listed = await agent.http("GET", `/v1/consumers?key=${fleet.key}`);
      const list = listed.status === 200 ? listed.json<ConsumerList>() : undefined;
      if (!list?.IsComplete || !list.Consumers.some(({ State }) => State === "failed"))
        return unsure(`no instance is listed as failed: ${describeResult(listed)}`);
      fleet.rules.noteRetryCommand();
      await site.call(agent, "PUT", `consumers/retry?key=${fleet.key}`);
      const isTrying = (): boolean =>
        fleet.live.some(({ program }) => program?.release === fleet.stored);
      const hasTried = await site.world.until(isTrying, RETRY_COMMAND_MS);
      return hasTried ? undefined : broken(`no instance tries within ${RETRY_COMMAND_MS} ms`);
    };
    await site.waitFor(
      "an instance has failed, and tries again",
      async () => fleet.findUnsettled() === undefined && !(await control(site.pickServer())),
    );
    return { probe: createProbe(cluster, fleet, "crash"), control };
  },
};

const SAVED_COPY: Commitment = {
  ...COMMON,
  name: "rollouts: settings that worked are kept through a start with bad ones",
  async prepare(cluster) {
    const { random } = cluster.site;
    const fleet = await deploy(cluster, "saved", 3);
    return {
      async begin() {
        const rebooted = fleet.instances.filter(() => random.chance(0.7));
        for (const instance of rebooted) instance.kill();
        await publish(cluster, fleet, random.pick(FAILURES));
        for (const instance of rebooted) instance.reboot();
      },
      probe: createProbe(cluster, fleet, "late-crash"),
    };
  },
};

const REPORTED: Commitment = {
  ...COMMON,
  name: "rollouts: the overview has a problem while an instance is stuck, and only then",
  async prepare(cluster) {
    const stuck = await deploy(cluster, "stuck", 2);
    const sound = await deploy(cluster, "sound", 2);
    const probeStuck = createProbe(cluster, stuck, "crash");
    const probeSound = createProbe(cluster, sound, "good");
    return {
      begin: () => publish(cluster, sound, "good"),
      probe: async (...args) => (await probeStuck(...args)) ?? probeSound(...args),
      async control(agent) {
        const result = await agent.http("GET", "/v1/internal/ui/overview");
        if (result.status !== 200) return unsure(describeResult(result));
        const { Problems } = result.json<{ Problems: readonly ClusterProblem[] }>();
        const find = ({ name }: Fleet): string | undefined =>
          JSON.stringify(Problems.find(({ Consumer }) => Consumer === name));
        if (find(sound) !== undefined) return unsure(`the overview has ${find(sound)}`);
        const nodes = stuck.rules.listFailures(stuck.stored).map((it) => it.instance.agent.name);
        return nodes.some((node) => find(stuck)?.includes(node))
          ? undefined
          : unsure(`the overview does not name ${nodes}: ${find(stuck)}`);
      },
    };
  },
};

export const ROLLOUTS: readonly Commitment[] = [
  TURNS,
  LOST_HOLDER,
  FIRST_FAILURE,
  GROWING_PAUSE,
  SAVED_COPY,
  REPORTED,
  RETRY_COMMAND,
];

/** Starts instances with a read-only token on successive machines. */
async function deploy(
  cluster: OperatedCluster,
  name: string,
  size: number,
  batch?: number,
): Promise<Fleet> {
  const { site, tokens } = cluster;
  const { world, random } = site;
  const token = tokens.choose(name, `key_prefix "rollouts/${name}" { policy = "read" }`);
  await tokens.createMissing();
  const first = random.int(world.agents.length);
  const getAgent = (_: unknown, at: number): WorldAgent =>
    world.agents[(first + at) % world.agents.length] ?? assert.fail();
  const fleet = new Fleet(world, random.fork(name), {
    name,
    agents: Array.from({ length: size }, getAgent),
    token: token.secret,
    batch,
    allocateDisk: () => FIRST_DISK + site.nextSerial(),
    isIsolated: (agent) => site.isolated.includes(agent),
  });
  await publish(cluster, fleet, "good");
  await fleet.start();
  return fleet;
}

async function publish({ site }: OperatedCluster, fleet: Fleet, kind: ReleaseKind): Promise<void> {
  await site.administer("PUT", `kv/${fleet.key}`, fleet.createDocument(kind));
  fleet.readStore();
}

/**
 * Reports a violated rule at any time. After an event, it waits until the fleet rests with a release
 * that is as good or bad as `kind`, and writes one if a restore has taken that away.
 */
function createProbe(cluster: OperatedCluster, fleet: Fleet, kind: ReleaseKind): Decision["probe"] {
  return async (_agent, isSettled) => {
    if (fleet.rules.violation !== undefined) return broken(fleet.rules.violation);
    if (!isSettled) return undefined;
    const unsettled = fleet.findUnsettled();
    if (fleet.stored !== "" && unsettled !== undefined) return unsure(unsettled);
    if (fleet.stored !== "" && isGood(fleet.stored) === isGood(kind)) return undefined;
    await publish(cluster, fleet, kind);
    return unsure(`${fleet.stored} is new`);
  };
}

function countFailures({ rules, stored }: Fleet): number {
  return rules.listFailures(stored).reduce((sum, { failures }) => sum + failures, 0);
}
