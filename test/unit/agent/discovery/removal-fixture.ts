import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import {
  convertCutoffsToLeaderClock,
  type MethodRequest,
  type RpcBackend,
} from "../../../../src/model/index.ts";
import { until } from "../../../support/until.ts";
import { assertDone, StoreHarness } from "../../server/state/harness.ts";
import { SteppedClock } from "./stepped-clock.ts";
import { type AgentFixture, NODE, startAgent } from "./support.ts";

const directories: string[] = [];
after(() => Promise.all(directories.map((each) => rm(each, { recursive: true }))));

/** A restartable agent connected to a real state store, with simulated partitions. */
export class RemovalFixture {
  readonly clock = new SteppedClock();
  readonly #bench = new StoreHarness();
  readonly #dataDir: string;
  cut = false;
  /** If true, the store applies writes but the agent never receives the responses. */
  mute = false;
  /** The number of milliseconds by which the leader's clock is ahead of the agent's clock. */
  clockOffsetMs = 0;
  #agent: AgentFixture["agent"] | undefined;

  constructor(directory: string) {
    this.#dataDir = directory;
  }

  static async create(): Promise<RemovalFixture> {
    const directory = await mkdtemp(join(tmpdir(), "kvorum-removals-"));
    directories.push(directory);
    return new RemovalFixture(directory);
  }

  get agent(): AgentFixture["agent"] {
    assert(this.#agent !== undefined);
    return this.#agent;
  }

  get #leaderTime(): number {
    return this.clock.wall() + this.clockOffsetMs;
  }

  async start(services: readonly { readonly [key: string]: string }[] = []): Promise<void> {
    const definitions = { services, checks: [] };
    this.#agent = (
      await startAgent({
        clock: this.clock,
        directory: this.#dataDir,
        backend: this.#backend,
        definitions,
      })
    ).agent;
  }

  async stop(): Promise<void> {
    await this.agent[Symbol.asyncDispose]();
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.clock.pass(1_000);
    await this.start();
  }

  /** Removes an entry from the catalog, advancing the clock by one second before and after. */
  async remove(what: { readonly serviceId?: string; readonly checkId?: string }): Promise<void> {
    await this.clock.pass(1_000);
    this.removeNow(what);
    await this.clock.pass(1_000);
  }

  /** Removes an entry without advancing the clock, so that no periodic sync can notice it yet. */
  removeNow(what: { readonly serviceId?: string; readonly checkId?: string }): void {
    assertDone(
      this.#bench.run("catalog.remove", {
        node: "N1",
        serviceId: "",
        checkId: "",
        ...what,
        at: this.#leaderTime,
      }),
    );
  }

  /**
   * Takes a snapshot of the catalog and returns a function that restores the snapshot through the
   * Raft log.
   */
  takeSnapshot(): () => void {
    const chunks = [...this.#bench.store.snapshot().chunks()];
    return () => {
      assertDone(this.#bench.run("restore", { step: "begin", id: "r" }));
      for (const [number, bytes] of chunks.entries())
        assertDone(this.#bench.run("restore", { step: "chunk", id: "r", number, bytes }));
      assertDone(this.#bench.run("restore", { step: "commit", id: "r", chunks: chunks.length }));
    };
  }

  removeNode(): void {
    assertDone(this.#bench.run("catalog.deregister", { node: "n1", serviceId: "", checkId: "" }));
  }

  async fullSync(): Promise<void> {
    await this.clock.pass(120_000);
  }

  /** Polls until the state matches, because file I/O runs in real time. */
  async waitForState(expected: string): Promise<void> {
    await until(
      expected,
      async () => {
        await this.clock.pass(0);
        return assert.equal(await this.#describeState(), expected) === undefined;
      },
      5_000,
      5,
    );
  }

  /** Summarizes the local state, the catalog and the files on disk. */
  async #describeState(): Promise<string> {
    const { store } = this.#bench;
    const there = [
      ...(store.catalog.nodeServices("n1").value?.services ?? []).map(({ id }) => id),
      ...store.health.node("n1").value.map((one) => one.checkId),
    ];
    const here = [
      ...this.agent.services().map(({ id }) => id),
      ...this.agent.checks().map(({ checkId }) => checkId),
    ];
    const files = await Promise.all(
      ["services", "checks"].map((name) => readdir(join(this.#dataDir, name)).catch(() => [])),
    );
    return `here ${here.sort().join(",") || "-"}; there ${there.sort().join(",") || "-"}; files ${files.flat().filter((name) => name.length === 64).length}`;
  }

  readonly #backend: Pick<RpcBackend, "call"> = {
    call: (async (method: string, request: never) => {
      await Promise.resolve();
      if (this.cut) throw new KvorumError("unavailable", "cut off");
      const response = this.#handle(method, request);
      if (this.mute && method === "Catalog.Register")
        throw new KvorumError("leadership-lost", "EOF");
      return response;
    }) as RpcBackend["call"],
  };

  #handle(method: string, request: never): unknown {
    const { store } = this.#bench;
    if (method === "Catalog.NodeServices")
      return { value: store.catalog.nodeServices(NODE.node).value };
    if (method === "Health.Node") return { value: store.health.node(NODE.node).value };
    if (method === "Catalog.Register") return this.#register(request);
    const { byOwner, serviceId, checkId } = request as MethodRequest<"Catalog.Deregister">;
    assert(
      method === "Catalog.Deregister" && byOwner === true,
      "an agent must deregister with byOwner set",
    );
    return assertDone(
      this.#bench.run("catalog.deregister", { node: NODE.node, serviceId, checkId }),
    );
  }

  #register({ registration, heeds, sentAt }: MethodRequest<"Catalog.Register">): unknown {
    if (heeds === undefined) return assertDone(this.#bench.run("catalog.register", registration));
    const outcome = this.#bench.run("catalog.sync", {
      registration,
      heeds: convertCutoffsToLeaderClock(heeds, sentAt, this.#leaderTime),
    });
    assertDone(outcome);
    return outcome.kind === "done" ? outcome.value : undefined;
  }
}
