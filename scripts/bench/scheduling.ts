import { sleep } from "../../test/support/until.ts";
import type { Bench } from "./contestants.ts";
import { REPLICAS, serviceOf, TASKS_PER_NODE } from "./crowd/services.ts";
import { type ServiceJson, type Spent, SwarmRun } from "./crowd/swarm-run.ts";
import { median } from "./figures.ts";

/** So many services have a published port. */
const PUBLISHED = 10;
const FIRST_PORT = 20_000;
const IDLE_MS = 60_000;
const LOOKS = 9;
const PROBE_MS = 20;
const PARALLELISM = 50;
/** Requests for services at a time. */
const CLIENTS = 8;

/**
 * Three servers, thousands of agents that speak the real protocol and only pretend to have
 * containers, forty tasks for each. Nobody else has the same, so ours is measured alone, and once.
 */
export async function benchScheduling({ figures, nodes }: Bench): Promise<void> {
  await using run = await SwarmRun.start();
  const tasks = Math.round(nodes * TASKS_PER_NODE);
  const note = (name: string, unit: string, value: number): void => {
    const line = `${name}, ${unit}: ${value.toFixed(2)}`;
    console.error(line);
    run.log(line);
    figures.add(0, name, unit, unit === "a second" ? "more" : "less", value);
  };
  const noteStep = (name: string, { seconds, processorMs }: Spent, each: number): void => {
    note(name, "s", seconds);
    note(`processor of the servers for each`, "ms", processorMs / each);
  };

  noteStep(`${nodes} agents join`, await run.measure(() => run.join(nodes)), nodes);
  const begun = performance.now();
  const agentsMs = (await run.command({ kind: "count" })).processorMs;
  const placed = await run.measure(async () => {
    await create(run, tasks);
    note(
      "services created",
      "a second",
      Math.ceil(tasks / REPLICAS) / ((performance.now() - begun) / 1000),
    );
    await run.allRun();
  });
  note(`${tasks} tasks placed and started`, "a second", tasks / placed.seconds);
  note("processor of the servers for a task, until it runs", "ms", placed.processorMs / tasks);
  note(
    "processor of the agents for a task",
    "ms",
    ((await run.command({ kind: "count" })).processorMs - agentsMs) / tasks,
  );
  await noteLooks(run, note);
  note("memory of the largest server", "MB", run.memory() / 2 ** 20);
  await noteWholeList(run, note);
  note(
    "three servers while nothing happens",
    "% of a core",
    ((await run.measure(() => sleep(IDLE_MS))).processorMs / IDLE_MS) * 100,
  );
  note("nodes wrongly taken for lost", "", nodes - (await run.readyNodes()));

  const lost = Math.round(nodes / 10);
  note(
    `${lost} nodes killed until all their tasks run elsewhere`,
    "s",
    (await run.measure(() => lose(run, lost))).seconds,
  );
  note(
    `${REPLICAS} tasks updated, ${PARALLELISM} at a time`,
    "s",
    (await run.measure(() => updateOne(run))).seconds,
  );
  const more = Math.round(tasks / 20);
  note(
    `${more} tasks more, the leader killed meanwhile, until all run`,
    "s",
    (await run.measure(() => scaleWithoutLeader(run, more))).seconds,
  );
  note(
    "a global service on top, until it runs everywhere",
    "s",
    (await run.measure(() => addGlobal(run, nodes - lost))).seconds,
  );
  note(
    "all services removed, until no task runs",
    "s",
    (await run.measure(() => removeAll(run))).seconds,
  );
}

async function create(run: SwarmRun, tasks: number): Promise<void> {
  let next = 0;
  const client = async (): Promise<void> => {
    for (let at = next++; at * REPLICAS < tasks; at = next++)
      await createOne(run, at, Math.min(REPLICAS, tasks - at * REPLICAS));
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
}

async function createOne(run: SwarmRun, at: number, replicas: number): Promise<void> {
  const EndpointSpec =
    at < PUBLISHED ? { Ports: [{ TargetPort: 80, PublishedPort: FIRST_PORT + at }] } : {};
  await run.ask("POST", "services/create", {
    Name: `service${at}`,
    ...serviceOf(at, replicas),
    EndpointSpec,
  });
}

/** How long the lists take that people look at. */
async function noteLooks(
  run: SwarmRun,
  note: (name: string, unit: string, value: number) => void,
): Promise<void> {
  const ofService = encodeURIComponent(JSON.stringify({ service: ["service0"] }));
  for (const [name, path] of [
    ["service ls", "services?status=true"],
    ["service ps", `tasks?filters=${ofService}`],
    ["node ls", "nodes"],
  ] as const) {
    const times: number[] = [];
    for (let look = 0; look < LOOKS; look++)
      times.push((await run.measure(() => run.get(path))).seconds * 1000);
    note(name, "ms", median(times));
  }
}

/** How long the list of all tasks takes, and how long another request waits meanwhile. */
async function noteWholeList(
  run: SwarmRun,
  note: (name: string, unit: string, value: number) => void,
): Promise<void> {
  let listed = false;
  const listing = run.measure(() => run.bytes("GET", "tasks")).finally(() => (listed = true));
  const probe = async (): Promise<number> => {
    let longest = 0;
    for (; !listed; await sleep(PROBE_MS))
      longest = Math.max(longest, (await run.measure(() => run.get("services/service0"))).seconds);
    return longest;
  };
  const [{ seconds }, longest] = await Promise.all([listing, probe()]);
  note("all tasks listed", "s", seconds);
  note("longest wait of another request meanwhile", "ms", longest * 1000);
}

async function lose(run: SwarmRun, lost: number): Promise<void> {
  const { running } = await run.command({ kind: "count" });
  await run.command({ kind: "kill", agents: lost });
  // To the servers, tasks of lost nodes still run until others do: so the agents are asked.
  await run.agentsRun((tasks) => tasks >= running);
}

async function updateOne(run: SwarmRun): Promise<void> {
  const read = async (): Promise<ServiceJson> =>
    (await run.get("services/service1")) as ServiceJson;
  const { Spec, Version } = await read();
  const TaskTemplate = {
    ...serviceOf(1, REPLICAS).TaskTemplate,
    ContainerSpec: { Image: "app:2" },
  };
  await run.ask("POST", `services/service1/update?version=${Version.Index}`, {
    ...Spec,
    TaskTemplate,
    UpdateConfig: { Parallelism: PARALLELISM },
  });
  await run.eventually(
    "the update is complete",
    async () => (await read()).UpdateStatus?.State === "completed",
  );
}

async function addGlobal(run: SwarmRun, nodes: number): Promise<void> {
  const { running } = await run.command({ kind: "count" });
  await run.ask("POST", "services/create", {
    Name: "global",
    ...serviceOf(1, 0),
    Mode: { Global: {} },
  });
  await run.agentsRun((tasks) => tasks >= running + nodes);
}

async function scaleWithoutLeader(run: SwarmRun, tasks: number): Promise<void> {
  const services = await run.services();
  let wanted = 0;
  let restart = (): void => undefined;
  for (const [at, service] of services.entries()) {
    if (at === services.length >> 1) restart = await run.killLeader();
    const replicas = service.Spec.Mode.Replicated.Replicas + Math.ceil(tasks / services.length);
    await run.scale(service, replicas);
    wanted += replicas;
  }
  // To the servers, tasks of lost nodes still run.
  await run.agentsRun((running) => running >= wanted);
  restart();
}

async function removeAll(run: SwarmRun): Promise<void> {
  for (const { ID } of await run.services()) await run.ask("DELETE", `services/${ID}`);
  await run.agentsRun((running) => running === 0);
}
