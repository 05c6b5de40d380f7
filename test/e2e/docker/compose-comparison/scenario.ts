// Generates the project and the random steps that the comparison with docker compose runs.
import { createSeededRandom } from "../../../support/numbers.ts";

const SERVICES = ["db", "web", "worker", "tool"] as const;
export type ServiceName = (typeof SERVICES)[number];
type RestartKey = "no" | "on-failure" | "unless-stopped" | undefined;

/** The parts of the Compose file that vary. */
export interface ProjectModel {
  readonly versions: Readonly<Record<ServiceName, number>>;
  readonly restart: Readonly<Record<ServiceName, RestartKey>>;
  readonly hasWorker: boolean;
  readonly hasHealthCheck: boolean;
  readonly webFollowsDb: boolean;
  readonly overrides?: Readonly<Partial<Record<ServiceName, object>>>;
}

type Action =
  | { readonly kind: "command"; readonly args: readonly string[] }
  | { readonly kind: "crash"; readonly service: ServiceName }
  | { readonly kind: "engine-restart" };

/** The file to write, which may differ from the previous step's, and what to do then. */
export interface Step {
  readonly model: ProjectModel;
  readonly action: Action;
}

export const IMAGE = "base:1";

/**
 * Prints what a container finds at its start. Each random ID is created on first use, so a new ID
 * reveals a new process, file system or volume. Like nginx, it exits with 0 on its stop signal.
 */
const SCRIPT = `trap 'exit 0' TERM; trap 'exit 1' USR1
read process < /proc/sys/kernel/random/uuid
id() { [ -d $1 ] || return; [ -s $1/id ] || echo $process$1 > $1/id; read id < $1/id; echo $id; }
echo "service=$SERVICE version=$VERSION process=$process files=$(id /tmp) named=$(id /named) anonymous=$(id /anonymous)"
while :; do sleep 1000 & wait; done`;

export function renderProject(name: string, model: ProjectModel): string {
  const define = (service: ServiceName, more: object): object => ({
    image: IMAGE,
    pull_policy: "never",
    command: ["sh", "-c", SCRIPT.replaceAll("$", "$$$$")],
    environment: { SERVICE: service, VERSION: model.versions[service] },
    restart: model.restart[service],
    ...more,
    ...model.overrides?.[service],
  });
  const healthcheck = { test: ["CMD", "true"], interval: "2s", retries: 30 };
  const condition = model.hasHealthCheck ? "service_healthy" : "service_started";
  const services = {
    db: define("db", {
      volumes: ["data:/named", "/anonymous"],
      ...(model.hasHealthCheck && { healthcheck }),
    }),
    web: define("web", { depends_on: { db: { condition, restart: model.webFollowsDb } } }),
    ...(model.hasWorker && { worker: define("worker", {}) }),
    tool: define("tool", { profiles: ["tools"], volumes: ["data:/named"] }),
  };
  return JSON.stringify({ name, services, volumes: { data: {} } });
}

/** Commands by relative frequency. `SERVICE` stands for a random one, and `SOME` for one or none. */
const COMMANDS: readonly (readonly [weight: number, line: string])[] = [
  [6, "up -d SOME"],
  [2, "up --wait SOME"],
  [2, "up -d --force-recreate SOME"],
  [1, "up -d --always-recreate-deps web"],
  [2, "up -d --no-recreate SOME"],
  [2, "up -d --no-deps web"],
  [2, "up -d --scale web=2"],
  [1, "up -d --renew-anon-volumes SERVICE"],
  [1, "up -d --remove-orphans"],
  [1, "up --no-start SOME"],
  [1, "--profile tools up -d"],
  [3, "stop SOME"],
  [2, "start SOME"],
  [2, "restart SOME"],
  [1, "kill SOME"],
  [1, "rm -f SOME"],
  [1, "exec -T SERVICE false"],
  [1, "run --rm -T --no-deps SERVICE false"],
  [1, "ps --services"],
  [1, "down SERVICE"],
  [1, "--profile tools down --remove-orphans"],
  [1, "--profile tools down --remove-orphans -v"],
];

/** Returns the steps that need a service which is unhealthy or exits, and so are not random. */
export function listFailureSteps(): Step[] {
  const model: ProjectModel = {
    versions: { db: 1, web: 1, worker: 1, tool: 1 },
    restart: { db: undefined, web: undefined, worker: undefined, tool: "no" },
    hasWorker: false,
    hasHealthCheck: false,
    webFollowsDb: false,
    overrides: {
      db: { healthcheck: { test: ["CMD", "false"], interval: "1s", retries: 1 } },
      tool: { command: ["sh", "-c", "exit 3"] },
    },
  };
  return [
    "up -d",
    "up --wait",
    "up --exit-code-from tool tool",
    "--profile tools up --abort-on-container-exit",
  ].map((line) => ({ model, action: { kind: "command", args: line.split(" ") } }));
}

export function generateSteps(seed: number, count: number): Step[] {
  const next = createSeededRandom(seed);
  // The generator's low bits are similar for neighboring seeds, so this uses the high ones.
  const random = (below: number): number => Math.floor((next(2 ** 32) / 2 ** 32) * below);
  const pick = <T>(items: readonly T[]): T => items[random(items.length)] as T;
  const pickRestart = (): RestartKey => pick([undefined, "no", "on-failure", "unless-stopped"]);
  const lines = COMMANDS.flatMap(([weight, line]) => Array<string>(weight).fill(line));
  let model: ProjectModel = {
    versions: { db: 1, web: 1, worker: 1, tool: 1 },
    restart: { db: pickRestart(), web: pickRestart(), worker: pickRestart(), tool: pickRestart() },
    hasWorker: random(2) === 0,
    hasHealthCheck: random(3) === 0,
    webFollowsDb: random(2) === 0,
  };
  const pickService = (): ServiceName => pick(["db", "db", "web", "web", "worker", "tool"]);
  const edit = (): ProjectModel => {
    if (random(4) === 0) return { ...model, hasWorker: !model.hasWorker };
    const service = pickService();
    return { ...model, versions: { ...model.versions, [service]: model.versions[service] + 1 } };
  };
  const toArgs = (word: string): string[] => {
    if (word === "SOME") return random(2) === 0 ? [] : [pickService()];
    return [word === "SERVICE" ? pickService() : word];
  };
  const pickAction = (): Action => {
    const roll = random(20);
    if (roll === 0) return { kind: "engine-restart" };
    if (roll < 4) return { kind: "crash", service: pick(["db", "web"]) };
    return { kind: "command", args: pick(lines).split(" ").flatMap(toArgs) };
  };
  const steps: Step[] = [{ model, action: { kind: "command", args: ["up", "-d"] } }];
  while (steps.length < count) {
    if (random(3) === 0) model = edit();
    steps.push({ model, action: pickAction() });
  }
  return steps;
}
