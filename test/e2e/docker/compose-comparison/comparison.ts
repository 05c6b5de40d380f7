// Runs a scenario on both sites, and compares them after every step.
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { until } from "../../../support/until.ts";
import { type ProjectModel, renderProject, type ServiceName, type Step } from "./scenario.ts";
import type { Replica, Site } from "./site.ts";

const TRACKED = ["process", "files", "named", "anonymous"] as const;
const POLL_INTERVAL_MS = 300;
const SETTLE_TIMEOUT_MS = 45_000;

/** Describes replicas in a form that is equal on both sites. */
class History {
  readonly #firstSteps = new Map<string, number>();

  /**
   * Returns a line for each replica. A named volume is identified by the step that created it, and
   * the rest is `new` or `kept`. `exempt` holds entries such as `db files`, which are left out.
   */
  describe(replicas: readonly Replica[], step: number, exempt: ReadonlySet<string>): string[] {
    const lines = replicas.map(({ values }) => {
      const facts = TRACKED.filter(
        (key) => values[key] !== "" && !exempt.has(`${values["service"]} ${key}`),
      ).map((key) => {
        const first = this.#firstSteps.get(values[key] ?? "") ?? step;
        return `${key} ${key === "named" ? `of step ${first}` : first === step ? "new" : "kept"}`;
      });
      return `${values["service"]} v${values["version"]}: ${facts.join(", ")}`;
    });
    return lines.sort();
  }

  record(replicas: readonly Replica[], step: number): void {
    for (const id of replicas.flatMap(({ values }) => TRACKED.map((key) => values[key] ?? "")))
      if (!this.#firstSteps.has(id)) this.#firstSteps.set(id, step);
  }
}

const getService = ({ values }: Replica): ServiceName => values["service"] as ServiceName;

function waitForReplicas(
  site: Site,
  accepts: (replicas: readonly Replica[]) => boolean = () => true,
): Promise<Replica[]> {
  const poll = async (): Promise<Replica[] | false> => {
    const replicas = await site.listReplicas();
    return accepts(replicas) && replicas;
  };
  return until(`${site.host.name} settles`, poll, SETTLE_TIMEOUT_MS, POLL_INTERVAL_MS);
}

/**
 * One run of a scenario. The differences that docs/reference/compose.md lists are the only ones
 * that it tolerates, and a comment names each where it is handled.
 */
export class Comparison {
  readonly #name: string;
  readonly #compose: Site;
  readonly #kvorum: Site;
  readonly #histories = { compose: new History(), kvorum: new History() };
  /** The facts that are not compared until their service next runs. */
  readonly #exempt = new Set<string>();
  readonly #log: string[] = [];
  #running: { compose: Replica[]; kvorum: Replica[] } = { compose: [], kvorum: [] };

  constructor(name: string, sites: { readonly compose: Site; readonly kvorum: Site }) {
    this.#name = name;
    this.#compose = sites.compose;
    this.#kvorum = sites.kvorum;
  }

  /** Rejects at the first difference, with the steps that led to it. */
  async run(steps: readonly Step[]): Promise<void> {
    try {
      for (const [index, step] of steps.entries()) {
        if (step.model !== steps[index - 1]?.model) this.#log.push(JSON.stringify(step.model));
        this.#log.push(`${index}: ${Object.values(step.action).flat().join(" ")}`);
        await this.#perform(step);
        await this.#compare(index);
      }
    } catch (error) {
      throw new Error(`${this.#log.join("\n")}\n${error}`);
    } finally {
      const project = renderProject(this.#name, { ...(steps[0] as Step).model, hasWorker: true });
      const args = ["--profile", "tools", "down", "-v"];
      await Promise.all([this.#compose, this.#kvorum].map((site) => site.run(project, args)));
    }
  }

  #perform({ model, action }: Step): Promise<void> {
    if (action.kind === "command") return this.#runCommand(model, action.args);
    return action.kind === "crash"
      ? this.#crash(model, action.service)
      : this.#restartEngines(model);
  }

  async #runCommand(model: ProjectModel, args: readonly string[]): Promise<void> {
    const project = renderProject(this.#name, model);
    const [expected, actual] = await Promise.all([
      this.#compose.run(project, args),
      this.#kvorum.run(project, args),
    ]);
    const outputs = `docker compose:\n${expected.err}\nKvorum:\n${actual.out}${actual.err}`;
    // Difference: without a container, `start` always fails and `restart` never does.
    const [command, service] = args;
    let expectedCode = expected.code;
    if (command === "restart" && expected.err.includes("is missing dependency")) expectedCode = 0;
    if (command === "start" && service !== undefined) {
      const containers = await this.#compose.run(project, ["ps", "--all", "--quiet", service]);
      if (containers.out.trim() === "") expectedCode = 1;
    }
    assert.equal(actual.code, expectedCode, `The exit status differs.\n${outputs}`);
    const listWords = ({ out }: typeof actual): string[] => out.match(/\S+/g)?.sort() ?? [];
    if (args.includes("ps")) assert.deepEqual(listWords(actual), listWords(expected));
    // Difference: `depends_on.restart` replaces containers instead of restarting them.
    if (model.webFollowsDb && args.includes("up")) this.#exempt.add("web files");
    // Difference: anonymous volumes outlive their service, unless they are deleted with -v.
    if (args.includes("-v")) this.#exempt.delete("db anonymous");
    else if (args.includes("down") || args.includes("rm")) this.#exempt.add("db anonymous");
  }

  /** Crashes the replica with the highest number, which scaling down also removes on both sites. */
  async #crash(model: ProjectModel, service: ServiceName): Promise<void> {
    const findVictim = (replicas: Replica[]) =>
      replicas.findLast((one) => getService(one) === service);
    const [victim, twin] = [findVictim(this.#running.compose), findVictim(this.#running.kvorum)];
    if (victim === undefined || twin === undefined) return;
    await this.#compose.host.command("sh", "-c", `kill -USR1 ${victim.pid}`);
    await this.#kvorum.host.command("sh", "-c", `kill -USR1 ${twin.pid}`);
    await this.#recover(model, [victim]);
  }

  async #restartEngines(model: ProjectModel): Promise<void> {
    await Promise.all([this.#compose.restartEngine(), this.#kvorum.restartEngine()]);
    // Difference: a stopped service stays stopped. The engine revives a killed `on-failure` one.
    for (const { id } of await waitForReplicas(this.#compose))
      if (!this.#running.compose.some((one) => one.id === id))
        await this.#compose.killContainer(id);
    await this.#recover(model, this.#running.compose);
  }

  /** Waits until docker compose's site has dealt with the exit of `victims`. */
  async #recover({ restart }: ProjectModel, victims: readonly Replica[]): Promise<void> {
    const isGone = (replicas: readonly Replica[]): boolean =>
      !replicas.some((one) =>
        victims.some(({ values }) => values["process"] === one.values["process"]),
      );
    await waitForReplicas(this.#compose, isGone);
    const restarted = victims.filter((one) => restart[getService(one)] !== "no");
    for (const replica of restarted) {
      // Difference: `restart` defaults to `on-failure`, and a stopping engine counts as a failure.
      await until("the container starts", async () => {
        await this.#compose.startContainer(replica.id);
        return true;
      });
    }
    await waitForReplicas(
      this.#compose,
      (replicas) =>
        isGone(replicas) && restarted.every(({ id }) => replicas.some((one) => one.id === id)),
    );
  }

  async #compare(step: number): Promise<void> {
    const histories = this.#histories;
    const compose = await waitForReplicas(this.#compose);
    const expected = histories.compose.describe(compose, step, this.#exempt);
    let actual: string[] = [];
    // Difference: a rolling update continues after `up -d` has returned.
    const kvorum = await waitForReplicas(this.#kvorum, (replicas) => {
      actual = histories.kvorum.describe(replicas, step, this.#exempt);
      return isDeepStrictEqual(actual, expected);
    }).catch(() =>
      assert.fail(["docker compose runs:", ...expected, "Kvorum runs:", ...actual].join("\n")),
    );
    histories.compose.record(compose, step);
    histories.kvorum.record(kvorum, step);
    this.#running = { compose, kvorum };
    for (const service of compose.map(getService))
      for (const key of TRACKED) this.#exempt.delete(`${service} ${key}`);
  }
}
