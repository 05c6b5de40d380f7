// Compares the overview, the lists, a service's details and `why` during random changes.
import assert from "node:assert/strict";
import { it } from "node:test";
import { getProblemId } from "../../src/model/index.ts";
import { ApiSwarm } from "../unit/orchestrator/control/support.ts";
import type { Behaviour } from "../unit/orchestrator/support/fake-node.ts";
import { seeded } from "../unit/orchestrator/support/fake-swarm.ts";
import { readApplications, readConditions, summarize } from "../unit/orchestrator/support/views.ts";
import { replicas, SECOND, template } from "../unit/orchestrator/support/workloads.ts";

const SEEDS = Number(process.env["KVORUM_VIEW_SEEDS"] ?? 3);
const STEPS = 30;
const NODES = ["n1", "n2", "n3"];
const SERVICES = ["api", "db", "set", "web"];
const RestartPolicy = { Delay: SECOND / 5 };

const behaviour: Partial<Behaviour> = {
  ready: () => undefined,
  ends: ({ spec }) => (spec.ContainerSpec?.Image === "crash" ? "failed" : undefined),
};

const STACK_LABEL = "com.docker.stack.namespace";

/** Deploys a stack with its service's name, and a route whose path may be a refused pattern. */
function setRoute(swarm: ApiSwarm, name: string, path: string): void {
  const Labels = { [STACK_LABEL]: name, "kvorum.route": `${name}.test${path}:80` };
  swarm.setService(name, { Labels });
}

/** Gives a stack a volume with a backup schedule. The node has no repository for it. */
function setVolume(swarm: ApiSwarm, Name: string, isBackedUp: boolean): void {
  const Labels = { [STACK_LABEL]: Name, ...(isBackedUp && { "kvorum.backup": "@daily" }) };
  const binding = { nodeId: "n1", agentId: "n1", hostname: "n1", index: 1 };
  const put = { id: Name, spec: { Name, Labels }, binding };
  swarm.write([{ table: "volumes", seen: undefined, put }]);
}

function populate(swarm: ApiSwarm): void {
  const TaskTemplate = template({ RestartPolicy });
  const Placement = { Constraints: ["node.hostname==n2"] };
  for (const name of NODES) swarm.addNode(name);
  swarm.addService("api", { ...replicas(2), TaskTemplate });
  swarm.addService("db", { TaskTemplate: { ...TaskTemplate, Placement } });
  swarm.addService("set", { ...replicas(2), TaskTemplate, Identity: "parallel" });
  swarm.addService("web", { TaskTemplate, DependsOn: [{ Service: "db", Condition: "started" }] });
  swarm.addService("agent", { TaskTemplate, Mode: { Global: {} } });
  for (const name of SERVICES) setRoute(swarm, name, name === "api" ? "/a*" : "/a");
  setVolume(swarm, "set", true);
  const codes = summarize(swarm).problems.map(({ Code }) => Code);
  assert.deepEqual(codes, ["route-broken", "backup-missed"]);
}

/** Checks the states against each other, and against the problems that notifications send. */
async function checkViews(swarm: ApiSwarm): Promise<void> {
  const { problems, nodes } = summarize(swarm);
  const conditions = await readConditions(swarm);
  const ids = problems.map(getProblemId);
  assert.deepEqual(ids, [...new Set(ids)]);
  for (const { CausedBy } of problems)
    assert.ok(CausedBy === undefined || ids.includes(CausedBy), `${CausedBy} is not a problem`);
  for (const { Name, Condition } of nodes)
    assert.equal(ids.includes(`node/${Name}/node-down`), Condition === "down", Name);
  const applications = readApplications(swarm).map(({ ID, Condition }) => [ID, Condition]);
  assert.equal(applications.length, SERVICES.length);
  for (const [name, condition] of [...Object.entries(conditions), ...applications]) {
    const own = problems.filter(
      ({ Service, Volume, Recovered }) =>
        !Recovered && (name === Service || name === `stack/${Volume ?? Service}`),
    );
    const message = `${name} is ${condition}, with the problems [${own.map(getProblemId)}]`;
    const isCritical = own.some(({ Severity }) => Severity === "critical");
    assert.equal(condition === "failing", isCritical, message);
    assert.equal(condition === "degraded", own.length > 0 && !isCritical, message);
  }
}

for (let seed = 1; seed <= SEEDS; seed++)
  it(`all views agree during random changes and faults, seed ${seed}`, async () => {
    const random = seeded(seed);
    const pick = <T>(items: readonly T[]): T => items[random.int(items.length)] ?? assert.fail();
    await using swarm = new ApiSwarm({ seed, behaviour });
    populate(swarm);
    const changes: readonly (() => unknown)[] = [
      () => swarm.setImage(pick(SERVICES), pick(["app:1", "app:2", "crash"])),
      () => swarm.setService(pick(SERVICES), replicas(random.int(4))),
      () => swarm.setMemberStatus(pick(NODES), pick(["failed", "leaving"] as const)),
      () => swarm.setMemberStatus(pick(NODES), "alive"),
      () => swarm.electLeader(),
      () => setRoute(swarm, pick(SERVICES), pick(["/a", "/a*"])),
      () => setVolume(swarm, pick(SERVICES), pick([true, false])),
    ];
    for (let step = 0; step < STEPS; step++) {
      await swarm.run(pick([100, 400, 1_500]));
      await checkViews(swarm);
      pick(changes)();
    }
  });
