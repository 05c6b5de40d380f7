// Runs random sequences of administrative steps against real agents. For more than the default:
//
//   export KVORUM_TEST_STEPS=30
//   for seed in $(seq 2 50); do KVORUM_TEST_SEED=$seed npm run test:e2e -- cluster/lockout; done

import { describe, it } from "node:test";
import { SimRandom } from "../../sim/engine/random.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { verifyReplicas } from "../../support/final-verification.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { Operator, usesKeyFile } from "./lockout/operator.ts";

const SEED = Number(process.env["KVORUM_TEST_SEED"] ?? 1);
const STEPS = Number(process.env["KVORUM_TEST_STEPS"] ?? 16);
/** On average, one in this many steps is followed immediately by `kill -9`. */
const CRASH_ODDS = 4;

type Pick = <T>(items: readonly T[]) => T;

interface Step {
  readonly isPossible?: (operator: Operator) => boolean;
  readonly run: (operator: Operator, pick: Pick) => Promise<unknown>;
}

function joinAs(role: "manager" | "worker"): Step {
  return {
    isPossible: ({ members, machines }) => members.length < machines.length,
    run: (operator, pick) =>
      operator.join(
        pick(operator.machines.filter((machine) => !operator.roles.has(machine))),
        pick(operator.managers),
        role,
      ),
  };
}

const STEP_TABLE: Readonly<Record<string, Step>> = {
  "join a manager": joinAs("manager"),
  "join a worker": joinAs("worker"),
  "turn autolock on": {
    isPossible: ({ unlockKey }) => unlockKey === "",
    run: (operator, pick) =>
      operator.changeUnlockKey(pick(operator.managers), ["swarm", "update", "--autolock"]),
  },
  "rotate the unlock key": {
    isPossible: ({ unlockKey }) => unlockKey !== "",
    run: (operator, pick) =>
      operator.changeUnlockKey(pick(operator.managers), ["swarm", "unlock-key", "--rotate"]),
  },
  "turn autolock off": {
    isPossible: ({ unlockKey }) => unlockKey !== "",
    run: (operator, pick) =>
      operator.changeUnlockKey(pick(operator.managers), ["swarm", "update", "--autolock=false"]),
  },
  "set or rotate a data key": {
    run: (operator, pick) => operator.rotateDataKey(pick(operator.members)),
  },
  "remove a data key": {
    isPossible: ({ members }) => members.some(usesKeyFile),
    run: (operator, pick) => operator.removeDataKey(pick(operator.members.filter(usesKeyFile))),
  },
  "rotate a join token": {
    run: ({ managers }, pick) =>
      pick(managers).run(["swarm", "join-token", "--rotate", pick(["manager", "worker"])]),
  },
  "rotate the CA": {
    run: ({ managers }, pick) => {
      const manager = pick(managers);
      return untilSucceeds("the previous rotation has ended", () =>
        manager.run(["swarm", "ca", "--rotate"]),
      );
    },
  },
  "rotate the gossip key": {
    run: (operator, pick) => operator.rotateGossipKey(pick(operator.managers)),
  },
  "save a backup": { run: (operator, pick) => operator.saveBackup(pick(operator.managers)) },
  "restore the backup": {
    isPossible: ({ backup }) => backup !== undefined,
    run: (operator, pick) => operator.restore(pick(operator.managers)),
  },
  "restore onto new machines": {
    isPossible: ({ backup }) => backup !== undefined,
    async run(operator, pick) {
      const first = pick(operator.machines);
      await operator.createCluster(first);
      if (pick([true, false]))
        await operator.changeUnlockKey(first, ["swarm", "update", "--autolock"]);
      await joinAs(pick(["manager", "worker"] as const)).run(operator, pick);
      await operator.restore(first);
    },
  },
  "restart a node": { run: (operator, pick) => operator.restart([pick(operator.members)], "stop") },
  "kill all nodes": { run: (operator) => operator.restart(operator.members, "kill") },
};

/**
 * Picks the next step. Among the steps that are currently possible, it prefers those that have run
 * least often, so that even short runs cover most steps.
 */
function chooseStep(
  operator: Operator,
  history: readonly string[],
  pick: Pick,
): readonly [string, Step] {
  const possible = Object.entries(STEP_TABLE).filter(
    ([, step]) => step.isPossible?.(operator) ?? true,
  );
  const count = (name: string): number => history.filter((entry) => entry === name).length;
  const fewest = Math.min(...possible.map(([name]) => count(name)));
  return pick(possible.filter(([name]) => count(name) === fewest));
}

async function runSequence(operator: Operator, history: string[]): Promise<void> {
  const random = new SimRandom(SEED);
  const pick: Pick = (items) => items[random.int(items.length)] as (typeof items)[number];
  await operator.createCluster(pick(operator.machines));
  for (let number = 0; number < STEPS; number++) {
    const writer = pick(operator.members);
    const key = `key-${random.int(5)}`;
    await until(`${writer.name} can write`, () => operator.write(writer, key).then(() => true));
    const [name, step] = chooseStep(operator, history, pick);
    history.push(name);
    await step.run(operator, pick);
    if (random.int(CRASH_ODDS) === 0) {
      const victim = pick(operator.members);
      history.push(`kill ${victim.name}`);
      await operator.restart([victim], "kill");
    }
    await operator.checkInvariants();
  }
}

describe("random administration of a secure cluster", () => {
  it(`never locks the operator out, loses a write or exposes a secret (seed ${SEED})`, async (t) => {
    t.diagnostic(`seed ${SEED}`);
    const network = await freeLoopback();
    const directory = createTempDirectory("lockout");
    const operator = new Operator(directory, [`${network}.1`, `${network}.2`, `${network}.3`]);
    const history: string[] = [];
    try {
      await runSequence(operator, history);
      await verifyReplicas(operator.members);
    } catch (error) {
      const logs = operator.members.map(
        ({ name, program }) => `--- ${name}\n${program.log().split("\n").slice(-30).join("\n")}`,
      );
      const replay = `KVORUM_TEST_SEED=${SEED} KVORUM_TEST_STEPS=${STEPS}`;
      throw new Error(`${logs.join("\n")}\n${replay} failed after: ${history.join(", ")}`, {
        cause: error,
      });
    } finally {
      await operator.killAll();
      removeDirectory(directory);
    }
  });
});
