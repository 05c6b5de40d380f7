import { sleep } from "../../test/support/until.ts";
import { type BenchContext, limitPeriod } from "./contestants.ts";
import { median } from "./results.ts";
import { buildBenchService, REPLICAS, TASKS_PER_NODE } from "./simulated-agents/services.ts";
import { type MeasuredCost, type ServiceJson, SwarmRun } from "./simulated-agents/swarm-run.ts";

/** Number of services with a published port. */
const PUBLISHED = 10;
const FIRST_PORT = 20_000;
const IDLE_MS = 60_000;
const SAMPLES = 9;
const PROBE_MS = 20;
const PARALLELISM = 50;
/** Number of concurrent service creation requests. */
const CLIENTS = 8;

/**
 * Benchmarks scheduling with three servers and thousands of simulated agents, at 40 tasks per
 * agent. Runs once, for Kvorum only.
 */
export async function benchScheduling(bench: BenchContext): Promise<void> {
  const { figures, nodes } = bench;
  const idleMs = limitPeriod(bench, IDLE_MS);
  await using run = await SwarmRun.start();
  const tasks = Math.round(nodes * TASKS_PER_NODE);
  const note = (name: string, unit: string, value: number): void => {
    const line = `${name}, ${unit}: ${value.toFixed(2)}`;
    console.error(line);
    run.log(line);
    figures.add(0, name, unit, unit === "per second" ? "more" : "less", value);
  };
  const noteStep = (name: string, { seconds, processorMs }: MeasuredCost, each: number): void => {
    note(name, "s", seconds);
    note(`server CPU time for each`, "ms", processorMs / each);
  };

  noteStep(`${nodes} agents join`, await run.measure(() => run.join(nodes)), nodes);
  const begun = performance.now();
  const agentsMs = (await run.command({ kind: "count" })).processorMs;
  const placed = await run.measure(async () => {
    await create(run, tasks);
    note(
      "services created",
      "per second",
      Math.ceil(tasks / REPLICAS) / ((performance.now() - begun) / 1000),
    );
    await run.waitForAllTasks();
  });
  note(`${tasks} tasks placed and started`, "per second", tasks / placed.seconds);
  note("server CPU time for a task, until it runs", "ms", placed.processorMs / tasks);
  note(
    "agent CPU time for a task",
    "ms",
    ((await run.command({ kind: "count" })).processorMs - agentsMs) / tasks,
  );
  await measureListLatency(run, note);
  note("memory of the largest server", "MB", run.memory() / 2 ** 20);
  await measureFullTaskList(run, note);
  note(
    "three servers while nothing happens",
    "% of a core",
    ((await run.measure(() => sleep(idleMs))).processorMs / idleMs) * 100,
  );
  note("nodes wrongly taken for lost", "", nodes - (await run.readyNodes()));

  const lost = Math.round(nodes / 10);
  note(
    `${lost} nodes killed until all their tasks run elsewhere`,
    "s",
    (await run.measure(() => killNodes(run, lost))).seconds,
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
  note("memory of the largest server after both faults", "MB", run.memory() / 2 ** 20);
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
  await run.request("POST", "services/create", {
    Name: `service${at}`,
    ...buildBenchService(at, replicas),
    EndpointSpec,
  });
}

/** Measures the latency of common list commands. */
async function measureListLatency(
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
    for (let look = 0; look < SAMPLES; look++)
      times.push((await run.measure(() => run.get(path))).seconds * 1000);
    note(name, "ms", median(times));
  }
}

/** Measures the time to list all tasks and the latency of concurrent requests. */
async function measureFullTaskList(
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

async function killNodes(run: SwarmRun, lost: number): Promise<void> {
  const { running } = await run.command({ kind: "count" });
  await run.command({ kind: "kill", agents: lost });
  // Poll the agents: the servers report tasks on lost nodes as running until they are replaced.
  await run.waitForAgentTasks((tasks) => tasks >= running);
}

async function updateOne(run: SwarmRun): Promise<void> {
  const read = async (): Promise<ServiceJson> =>
    (await run.get("services/service1")) as ServiceJson;
  const { Spec, Version } = await read();
  const TaskTemplate = {
    ...buildBenchService(1, REPLICAS).TaskTemplate,
    ContainerSpec: { Image: "app:2" },
  };
  await run.request("POST", `services/service1/update?version=${Version.Index}`, {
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
  await run.request("POST", "services/create", {
    Name: "global",
    ...buildBenchService(1, 0),
    Mode: { Global: {} },
  });
  await run.waitForAgentTasks((tasks) => tasks >= running + nodes);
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
  // The servers still report tasks on lost nodes as running.
  await run.waitForAgentTasks((running) => running >= wanted);
  restart();
}

async function removeAll(run: SwarmRun): Promise<void> {
  for (const { ID } of await run.services()) await run.request("DELETE", `services/${ID}`);
  await run.waitForAgentTasks((running) => running === 0);
}
