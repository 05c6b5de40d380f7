import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { release } from "node:os";
import { dirname, join } from "node:path";
import type { Host } from "../../e2e/docker/host.ts";
import { sleep } from "../../support/until.ts";
import type { Failure } from "../replay/http.ts";
import { escapeRegExp, isObject, type JsonObject, tryParseJson } from "../replay/json.ts";
import { holds, pollUntil } from "../replay/poll.ts";
import {
  MissingVariableError,
  type ScenarioFile,
  type ScenarioResult,
  type StepResult,
  TIME_SLACK,
} from "../replay/suite.ts";
import { splitWords } from "./docker-cli.ts";
import type { Hosts } from "./hosts.ts";
import { Normalizer, pickPaths } from "./normalize.ts";
import { listFiles, listSteps, type Result, type Scenario, type Step } from "./scenario.ts";

const DEFAULT_TIMEOUT_SECONDS = 30;
const CONTAINER_WAIT_MS = 10_000 * TIME_SLACK;
const VERSION_CONFLICT_WAIT_MS = 1_000;
const PLACEHOLDER = /\$\{([\w:.-]+?)([+-]\d+)?\}/g;

/** Runs one scenario. The caller must reset the hosts first. */
export async function runScenario(
  file: ScenarioFile<Scenario>,
  hosts: Hosts,
): Promise<ScenarioResult> {
  const steps = listSteps(file.definition);
  const files = listFiles(file);
  for (const [name, text] of Object.entries(files)) {
    const path = join(hosts.cliDirectory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  const engineVersion = await hosts.find("h1").engine("version", "--format", "{{.Server.Version}}");
  const normalizer = new Normalizer({
    replacements: new Map([
      [hosts.directory, "<dir>"],
      [engineVersion, "<version>"],
      [release(), "<kernel>"],
    ]),
    hostNamesByAddress: new Map(hosts.all.map(({ address, name }) => [address, name])),
    scenarioText: [file.source, JSON.stringify(steps), ...Object.values(files)].join("\n"),
  });

  const runner = new StepRunner(hosts, normalizer);
  const results: StepResult[] = [];
  for (const step of steps) {
    if (step.sleep !== undefined) await sleep(step.sleep * 1000);
    else if (step.event !== undefined) await hosts.inject(step.event);
    else results.push({ label: describeStep(step), observation: await runner.observe(step) });
  }
  return { steps: results, baseIndex: 0, version: `Docker ${engineVersion}` };
}

class StepRunner {
  readonly #hosts: Hosts;
  readonly #normalizer: Normalizer;
  readonly #variables = new Map<string, unknown>();
  readonly #background = new Map<string, Promise<Result | Failure>>();

  constructor(hosts: Hosts, normalizer: Normalizer) {
    this.#hosts = hosts;
    this.#normalizer = normalizer;
  }

  async observe(step: Step): Promise<JsonObject> {
    if (step.up !== undefined) {
      const wait = `docker service ls --filter name=${step.up} --format '{{.Name}} {{.Replicas}}'`;
      const { up, ...rest } = step;
      return this.observe({
        ...rest,
        wait,
        until: new RegExp(`^${escapeRegExp(up)} ([1-9]\\d*)/\\1\\b`, "m"),
      });
    }
    if (step.bg !== undefined) {
      this.#background.set(step.bg, this.#execute(step));
      return { begun: true };
    }
    const attempt = () => this.#background.get(step.end ?? "") ?? this.#execute(step);
    const timeoutMs = (step.within ?? DEFAULT_TIMEOUT_SECONDS) * 1000 * TIME_SLACK;
    const { last, done } = await pollUntil(
      attempt,
      (result) => meetsCondition(step, result),
      timeoutMs,
    );
    if (!("error" in last)) this.#save(step, last);
    if (step.wait === undefined) return this.#normalizer.observe(step, last);
    return done
      ? { reached: true }
      : { reached: false, last: this.#normalizer.observe(step, last) };
  }

  #save({ save = {} }: Step, result: Result): void {
    const text = "out" in result ? result.out : result.text;
    if (typeof save === "string") {
      this.#variables.set(save, text.trim());
      return;
    }
    for (const [name, selector] of Object.entries(save)) {
      this.#variables.set(
        name,
        selector instanceof RegExp
          ? selector.exec(text)?.[1]
          : pickPaths(tryParseJson(text), selector),
      );
    }
  }

  async #execute(step: Step): Promise<Result | Failure> {
    const [, hostName = "h1", line = ""] =
      /^(?:(h\d+): )?(.*)$/s.exec(step.do ?? step.wait ?? "") ?? [];
    const host = this.#hosts.find(hostName);
    const timeoutSeconds = step.ends ?? (step.timeout ?? DEFAULT_TIMEOUT_SECONDS) * TIME_SLACK;
    const limits = { timeoutMs: timeoutSeconds * 1000, endless: step.ends !== undefined };
    try {
      const [, method, target = ""] = /^([A-Z]+) (.*)$/.exec(line) ?? [];
      if (method !== undefined) {
        const content = await this.#expandJson(step.body, host);
        const body =
          content === undefined
            ? undefined
            : Buffer.from(typeof content === "string" ? content : JSON.stringify(content));
        const headers = { ...(body && { "Content-Type": "application/json" }), ...step.headers };
        return await this.#hosts.request(host, {
          method,
          path: await this.#expandText(target, host),
          headers,
          body,
          ...limits,
        });
      }
      const [program, ...words] = splitWords(line);
      assert.equal(program, "docker", `not a docker command or an HTTP request: ${line}`);
      const args = await Promise.all(words.map((word) => this.#expandText(word, host)));
      // Retry on a version conflict, because the orchestrator may update an object between the
      // CLI's read and write.
      const isSettled = (result: Result | Failure): boolean =>
        !("err" in result && result.err.includes("update out of sequence"));
      const run = () =>
        this.#hosts.docker(host, args, { stdin: step.stdin, env: step.env, ...limits });
      return (await pollUntil(run, isSettled, VERSION_CONFLICT_WAIT_MS)).last;
    } catch (error) {
      if (error instanceof MissingVariableError) return { error: error.message };
      throw error;
    }
  }

  /**
   * Expands placeholders in JSON. If a string consists of one placeholder whose value is a number,
   * the result is a JSON number.
   */
  async #expandJson(value: unknown, host: Host): Promise<unknown> {
    if (Array.isArray(value)) return Promise.all(value.map((item) => this.#expandJson(item, host)));
    if (isObject(value)) {
      const fields = Object.entries(value).map(async ([key, item]) => [
        await this.#expandText(key, host),
        await this.#expandJson(item, host),
      ]);
      return Object.fromEntries(await Promise.all(fields));
    }
    if (typeof value !== "string") return value;
    const saved = this.#variables.get(/^\$\{(.*)\}$/.exec(value)?.[1] ?? "");
    return typeof saved === "number" ? saved : this.#expandText(value, host);
  }

  async #expandText(text: string, host: Host): Promise<string> {
    const values: string[] = [];
    for (const [, name = "", offset] of text.matchAll(PLACEHOLDER)) {
      const value = (await this.#lookUp(name, host)) ?? "";
      if (value === "") throw new MissingVariableError(name);
      values.push(String(offset === undefined ? value : Number(value) + Number(offset)));
    }
    return text.replace(PLACEHOLDER, () => values.shift() ?? "");
  }

  async #lookUp(name: string, host: Host): Promise<unknown> {
    const [, kind, argument = ""] = /^(ip|token|ct):(.+)$/.exec(name) ?? [];
    const readFirstLine = async (on: Host, ...args: string[]): Promise<string | undefined> => {
      const result = await this.#hosts.docker(on, args);
      return "out" in result ? result.out.split("\n")[0] : undefined;
    };
    if (kind === "ip") return this.#hosts.find(argument).address;
    if (kind === "token")
      return readFirstLine(this.#hosts.find("h1"), "swarm", "join-token", "-q", argument);
    if (kind !== "ct") return this.#variables.get(name);
    const findContainer = () =>
      readFirstLine(
        host,
        "ps",
        "-q",
        "--no-trunc",
        "--filter",
        `name=^${escapeRegExp(argument)}\\.`,
      );
    return (await pollUntil(findContainer, Boolean, CONTAINER_WAIT_MS)).last;
  }
}

function meetsCondition({ until }: Step, result: Result | Failure): boolean {
  if (until === undefined) return true;
  if ("error" in result) return false;
  if (until instanceof RegExp)
    return until.test("out" in result ? result.out + result.err : result.text);
  return holds(() => until(result));
}

function describeStep(step: Step): string {
  if (step.wait !== undefined) return `wait ${step.wait}`;
  return step.up === undefined ? (step.do ?? "") : `up ${step.up}`;
}
