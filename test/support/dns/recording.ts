import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freeLoopback } from "../addresses.ts";
import { Api } from "../api.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../processes.ts";
import { until } from "../until.ts";
import { queryDns, type TestDnsResponse } from "./client.ts";
import { QUERIES, REGISTRATIONS } from "./fixture.ts";
import type { Group } from "./tables.ts";

/** Responses keyed by query text. `null` means no response. */
export type Answers = Readonly<Record<string, TestDnsResponse | null>>;

/**
 * Timeouts for a query that the server is expected to drop, and for a query that expects a
 * response.
 */
const SILENCE_MS = 500;
const TIMEOUT_MS = 15_000;
/** This limit is low enough that concurrent queries do not overflow the socket buffer. */
const CONCURRENCY = 16;
const PORT = 8600;

/** A dedicated agent with a test group's configuration and the fixture in its catalog. */
export class DnsAgent implements AsyncDisposable {
  readonly address: string;
  readonly api: Api;
  readonly #directory: string;
  readonly #program: RunningProgram;

  private constructor(address: string, directory: string, program: RunningProgram) {
    this.address = address;
    this.#directory = directory;
    this.#program = program;
    this.api = new Api(address);
  }

  /** Starts an agent and waits until it is ready. */
  static async start(
    program: string,
    config: Readonly<Record<string, unknown>>,
  ): Promise<DnsAgent> {
    const directory = createTempDirectory("dns");
    const address = `${await freeLoopback()}.1`;
    const file = writeConfig(directory, config);
    const args = [
      "agent",
      "-dev",
      `-bind=${address}`,
      `-client=${address}`,
      `-config-file=${file}`,
    ];
    const agent = new DnsAgent(
      address,
      directory,
      new RunningProgram({ command: program, args, logFile: join(directory, "log") }),
    );
    await until(
      "the agent and its leader are in the catalog",
      async () =>
        JSON.stringify(await agent.api.json("GET", "/v1/health/service/consul?passing")) !== "[]",
    );
    return agent;
  }

  async fill(): Promise<void> {
    for (const registration of REGISTRATIONS)
      await this.api.json("PUT", "/v1/catalog/register", { body: JSON.stringify(registration) });
    for (const query of QUERIES)
      await this.api.json("POST", "/v1/query", { body: JSON.stringify(query) });
  }

  /** Replaces the configuration and reloads the agent. */
  async reconfigure(config: Readonly<Record<string, unknown>>): Promise<void> {
    writeConfig(this.#directory, config);
    const { status } = await this.api.request("PUT", "/v1/agent/reload");
    assert.equal(status, 200);
  }

  async answer(text: string, timeoutMs = TIMEOUT_MS): Promise<TestDnsResponse | null> {
    const response = await queryDns({ server: this.address, port: PORT, text }, timeoutMs);
    if (response === undefined) return null;
    const own = (records: readonly string[]): readonly string[] =>
      records.map((record) => record.replaceAll(this.address, "<self>"));
    return {
      ...response,
      answer: own(response.answer),
      authority: own(response.authority),
      additional: own(response.additional),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.api.close();
    await this.#program.kill();
    removeDirectory(this.#directory);
  }
}

function writeConfig(directory: string, config: Readonly<Record<string, unknown>>): string {
  const file = join(directory, "config.json");
  writeFileSync(
    file,
    JSON.stringify({ node_name: "self", disable_update_check: true, log_level: "warn", ...config }),
  );
  return file;
}

/**
 * Runs all of a group's queries against the program, several at a time. `silent` selects queries
 * that are expected to be dropped.
 */
export async function recordGroup(
  program: string,
  { config, questions }: Group,
  silent: (question: string) => boolean,
): Promise<Answers> {
  await using agent = await DnsAgent.start(program, config);
  await agent.fill();
  const unique = [...new Set(questions)];
  const answers = new Map<string, TestDnsResponse | null>();
  const left = [...unique];
  const worker = async (): Promise<void> => {
    for (let question = left.shift(); question !== undefined; question = left.shift())
      answers.set(
        question,
        await agent.answer(question, silent(question) ? SILENCE_MS : TIMEOUT_MS),
      );
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, worker));
  return Object.fromEntries(unique.map((question) => [question, answers.get(question) ?? null]));
}
