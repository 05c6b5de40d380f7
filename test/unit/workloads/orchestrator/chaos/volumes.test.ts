import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ControlError } from "../../../../../src/model/workload/index.ts";
import { listRows } from "../../../../../src/workloads/orchestrator/control/index.ts";
import { needsScheduling } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { seeded } from "../support/fake-swarm.ts";
import {
  bind,
  buildStatefulSet,
  type DeployOptions,
  VolumeSwarm,
  volume,
} from "../support/volume-swarm.ts";

/** Set `SEEDS=200` to run more seeds, or `FIRST=24 SEEDS=24` to replay one. */
const FIRST = Number(process.env["FIRST"] ?? 1);
const SEEDS = Number(process.env["SEEDS"] ?? 2);
const OPERATIONS = 60;
const HOSTS = ["h1", "h2", "h3"];

const SERVICES: Readonly<Record<string, DeployOptions>> = {
  db: { mounts: [volume("db")] },
  shards: { mounts: [volume("shard-{{.Task.Slot}}")] },
  shop_db: { project: "shop", mounts: [volume("shop_data")] },
  shop_notes: { project: "shop", mounts: [bind("/srv/notes")] },
  blog_db: { project: "blog", mounts: [volume("legacy")], external: ["legacy"] },
  blog_files: { project: "blog", mounts: [volume("")] },
  blog_cache: { project: "blog", image: "stateful" },
};

function listOperations(
  swarm: VolumeSwarm,
  random: { int(below: number): number },
): Readonly<Record<string, () => unknown>> {
  const pick = <T>(items: readonly T[]): T | undefined => items[random.int(items.length)];
  const pickHost = (): string => pick(HOSTS) ?? "";
  const setAvailability = (Availability: "active" | "drain"): void =>
    swarm.setNode(swarm.findNodeId(pickHost()) ?? "", { Availability });
  const deploy = (): Promise<void> => {
    const [name, options] = pick(Object.entries(SERVICES)) ?? assert.fail();
    const image = `${options.image ?? "app"}:${random.int(2)}`;
    return swarm.deploy(name, { ...options, image, replicas: random.int(name === "db" ? 2 : 3) });
  };
  const snapshots: Uint8Array[] = [swarm.save()];
  return {
    deploy,
    update: deploy,
    scale: deploy,
    set: () =>
      swarm.apply("StatefulSet", "set", buildStatefulSet(random.int(3), `app:${random.int(2)}`)),
    deleteSet: () => swarm.get("StatefulSet", "set") && swarm.delete("StatefulSet", "set"),
    remove: () => swarm.control("Service.Remove", { target: pick(["db", "shards"]) }),
    down: () => swarm.composeDown(pick(["shop", "blog"]) ?? "", false),
    drain: () => setAvailability("drain"),
    activate: () => setAvailability("active"),
    powerOff: () => swarm.setPower(pickHost(), false),
    powerOn: () => HOSTS.map((host) => swarm.setPower(host, true)),
    reinstall: () => swarm.join(pickHost()),
    move: () => {
      const row = pick(
        listRows(swarm.view.volumes).filter(({ data, spec }) => data && !spec.HostPath),
      );
      return row && swarm.move(row.id, pickHost());
    },
    removeStale: () => {
      const [name, host] =
        pick(swarm.ls().filter((line) => line.endsWith(" stale")))?.split(" ") ?? [];
      return name && swarm.control("Volume.Remove", { target: `${name}@${host}` });
    },
    save: () => snapshots.push(swarm.save()),
    saveUntracked: () => snapshots.push(swarm.saveUntracked()),
    restore: () => {
      swarm.restore(pick(snapshots) ?? assert.fail());
      swarm.restartControllers();
    },
    elect: () => {
      swarm.electLeader();
      swarm.restartControllers();
    },
  };
}

/** Answers each request for a choice as an operator would, with the copy that has the last write. */
async function chooseCopies(swarm: VolumeSwarm): Promise<void> {
  for (const { status } of listRows(swarm.view.tasks).filter(needsScheduling)) {
    const name = /(?:data for|volume) (\S+?):? /.exec(status.error)?.[1] ?? "";
    const copies = HOSTS.flatMap((node) =>
      [...swarm.disk(node)]
        .filter(([localName, { labels }]) => localName === name || labels.name === name)
        .map(([, { markers }]) => ({
          node,
          writes: [...markers.values()].reduce((a, b) => a + b, 0),
        })),
    );
    const [newest] = copies.sort((a, b) => b.writes - a.writes);
    if (newest !== undefined)
      await ignoreRejection(() =>
        swarm.control("Volume.Adopt", { targets: [name], node: newest.node }),
      );
  }
}

async function ignoreRejection(operate: () => unknown): Promise<void> {
  try {
    await operate();
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
  }
}

/** Applies random operations, none of which asks to delete live data, and then starts everything. */
async function runScenario(seed: number): Promise<void> {
  const random = seeded(seed);
  await using swarm = await VolumeSwarm.create({ seed });
  swarm.seed("h3", "legacy");
  const operations = Object.entries(listOperations(swarm, random));
  const history: string[] = [];
  try {
    for (let count = 0; count < OPERATIONS; count++) {
      const [name, operate] = operations[random.int(operations.length)] ?? assert.fail();
      history.push(name);
      await ignoreRejection(operate);
      await swarm.run(random.int(5) * 100);
    }
    for (const host of HOSTS) {
      swarm.setPower(host, true);
      swarm.setNode(swarm.findNodeId(host) ?? "", { Availability: "active" });
    }
    const replicas = (name: string): number => (name === "db" ? 1 : 2);
    for (const [name, service] of Object.entries(SERVICES))
      await swarm.deploy(name, { ...service, replicas: replicas(name) });
    swarm.apply("StatefulSet", "set", buildStatefulSet(2));
    const countRunning = (): number =>
      listRows(swarm.view.services).flatMap(({ id }) => swarm.running(id)).length;
    const expected = Object.keys(SERVICES).reduce((sum, name) => sum + replicas(name), 2);
    for (let round = 0; round === 0 || countRunning() < expected; round++) {
      assert(round < 20, `tasks do not start:\n${swarm.pending()}\n${swarm.ls().join("\n")}`);
      await swarm.run(1_000);
      await chooseCopies(swarm);
    }
    await swarm.run(100);
    assert.equal(swarm.counts.size, expected);
  } catch (cause) {
    throw new Error(`seed ${seed}, after ${history.join(" ")}: ${String(cause)}`, { cause });
  }
}

describe("workloads of all front ends under random operations", () => {
  it("never see storage without their last write, and all start in the end [slow]", {
    timeout: 900_000,
  }, async () => {
    for (let seed = FIRST; seed <= SEEDS; seed++) await runScenario(seed);
  });

  it("detects an injected bug: a volume that is replaced by an empty one", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", { mounts: [volume("db")] });
    await swarm.run(500);
    swarm.disk(swarm.hosts("db")).get("db")?.markers.clear();
    await assert.rejects(swarm.run(100), /db.1:\/data has lost data/);
  });
});
