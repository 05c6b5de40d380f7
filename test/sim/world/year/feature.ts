import type { SimRandom } from "../../engine/random.ts";
import { defineCases } from "../cases.ts";
import type { Feature, FeatureRun, World } from "../interfaces.ts";
import { REVOCATION_RECORDER, REVOCATIONS } from "../promises/decisions/revocations.ts";
import { switchOn } from "../promises/events/machines.ts";
import { INIT_KIND, TLS_KIND } from "../promises/kinds.ts";
import type { ClusterEvent } from "../promises/site/cluster.ts";
import { OperatedCluster } from "../promises/site/cluster.ts";
import { YEAR_EVENTS } from "./shares.ts";

const EVENTS_PER_YEAR = 16;
/** The chance that a machine which is off returns before the next event. */
const RETURN_CHANCE = 0.3;
const BACKUP_CHANCE = 0.25;
const YEAR_WITHIN_MS = 3_600_000;

const counters = new Map(
  YEAR_EVENTS.map(({ name }) => [name, defineCases(`year/${name}`, [name])]),
);

/** A year of routine events on a secured cluster, and a choice for each kind of event. */
export const YEAR_FEATURES: readonly Feature[] = [
  { name: "year", share: 0, requires: ["acls"], excludes: ["faults"], create: createRun },
  ...YEAR_EVENTS.map(({ name, appliesTo = () => true }) => ({
    name,
    share: 0,
    requires: appliesTo(TLS_KIND) ? ["year"] : ["year", "swarm"],
    excludes: appliesTo(INIT_KIND) ? [] : ["swarm"],
    create: () => ({}),
  })),
];

function createRun(world: World, random: SimRandom): FeatureRun {
  const kind = world.plan.swarm ? INIT_KIND : TLS_KIND;
  const cluster = new OperatedCluster(world, random, kind, {
    promises: REVOCATIONS,
    recorder: REVOCATION_RECORDER,
  });
  return {
    ...cluster.createHooks(),
    async setUp() {
      await cluster.setUp();
      await cluster.ledger.makeMissing(() => cluster.backups.save());
      failOnBreach(cluster, "the setup");
    },
    check: () => runYear(cluster),
    checksWithinMs: YEAR_WITHIN_MS,
  };
}

async function runYear(cluster: OperatedCluster): Promise<void> {
  const { world, random } = cluster.site;
  const chosen = YEAR_EVENTS.filter(({ name }) => world.has(name));
  for (let step = 0; step < EVENTS_PER_YEAR && chosen.length > 0; step++) {
    if (random.chance(RETURN_CHANCE)) await endAbsence(cluster);
    await undergo(cluster, random.pick(chosen));
    if (world.has("snapshot-restores") && random.chance(BACKUP_CHANCE))
      await cluster.backups.save();
  }
  await endAbsence(cluster);
  await cluster.discovery.expectNoProblems("the year");
}

async function undergo(cluster: OperatedCluster, event: ClusterEvent): Promise<void> {
  const { name } = event;
  const { absent } = cluster.site;
  const description = absent === undefined ? name : `${name} while ${absent.name} is off`;
  if (await cluster.undergo(event, description)) counters.get(name)?.();
  failOnBreach(cluster, description);
}

async function endAbsence(cluster: OperatedCluster): Promise<void> {
  if (cluster.site.absent !== undefined)
    await undergo(cluster, { name: "a return", perform: switchOn });
}

function failOnBreach({ site, ledger }: OperatedCluster, after: string): void {
  for (const { promise, text } of ledger.breaches) site.fail(promise, `after ${after}, ${text}`);
}
