// Runs the real leader and node code of transfers against engines that exist in memory.
import assert from "node:assert/strict";
import { JobSupervisor, sleepUnlessAborted } from "../../../../../src/lib/platform/index.ts";
import { deepEqual } from "../../../../../src/lib/util/deep-equal.ts";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import {
  ENGINE_VOLUME_LABELS,
  type Labels,
  type TaskRow,
  type TaskSpec,
  type VolumeRow,
} from "../../../../../src/model/workload/index.ts";
import type { VolumeAccess } from "../../../../../src/workloads/agent/transfer/actions.ts";
import {
  PendingCopyStore,
  VolumeTransferRunner,
} from "../../../../../src/workloads/agent/transfer/index.ts";
import { omitStoreMetadata } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { VolumeTransferManager } from "../../../../../src/workloads/orchestrator/transfers/manager.ts";
import { FakeSwarm } from "../support/fake-swarm.ts";

const JOB_MS = 400;
/** The contents of the archive that every import brings. */
export const IMPORTED = 1_000_000;

/** A volume's contents are the number of writes that it has taken. */
interface FakeVolume {
  readonly labels: Labels;
  writes: number;
  staged?: number | undefined;
}

export class Machine {
  readonly volumes = new Map<string, FakeVolume>();
  isDiskFull = false;
  /** The room that a worker measures. Each volume takes 100 MiB. */
  spareBytes = 2 ** 30;
  missingImage = "";
  dataError: Error | undefined;
  /** Whether tasks exit soon after they start, without becoming ready. */
  breaksTasks = false;
  /** Delays the agent's requests to the leader until it resolves. */
  partition: Promise<void> | undefined;
  /** The agent's record of pending copies. */
  file: Buffer | undefined;
  agent: { readonly scope: Scope; readonly runner: VolumeTransferRunner } | undefined;
}

interface Listener {
  readonly volume: FakeVolume;
  readonly signal: AbortSignal;
  result?: "done" | "broken";
}

export class TransferWorld implements AsyncDisposable {
  readonly swarm: FakeSwarm;
  reportsInventory = true;
  readonly machines = new Map<string, Machine>();
  transfers: VolumeTransferManager;
  /** Whether the client of an import or export connects. */
  hasClient = true;
  /** The contents that each volume must have, by name. */
  readonly #acknowledged = new Map<string, number>();
  readonly #listeners: Listener[] = [];
  #term = new Scope();

  constructor(seed = 1) {
    this.swarm = new FakeSwarm({
      seed,
      behaviour: {
        ready: ({ nodeId }) => (this.machine(nodeId).breaksTasks ? false : undefined),
        ends: ({ nodeId }, ranMs) =>
          this.machine(nodeId).breaksTasks && ranMs > 100 ? "failed" : undefined,
      },
    });
    this.swarm.addCluster();
    this.transfers = this.#startManager();
  }

  async addNode(name: string): Promise<void> {
    this.swarm.addNode(name);
    const node = this.swarm.view.nodes.get(name);
    assert.ok(node?.description !== undefined);
    const put = {
      ...omitStoreMetadata(node),
      description: { ...node.description, ReportsVolumes: true },
    };
    this.swarm.write([{ table: "nodes", seen: undefined, put }]);
    this.machines.set(name, new Machine());
    await this.startAgent(name);
  }

  addService(name: string, volumes: readonly string[], more: Partial<TaskSpec> = {}): void {
    const Mounts = volumes.map(
      (Source) => ({ Type: "volume", Source, Target: `/${Source}` }) as const,
    );
    const TaskTemplate = { ForceUpdate: 0, ContainerSpec: { Image: "db:1", Mounts }, ...more };
    this.swarm.addService(name, { TaskTemplate });
  }

  machine(name: string): Machine {
    return this.machines.get(name) ?? assert.fail(`no machine ${name}`);
  }

  row(name: string): VolumeRow {
    const rows = [...this.swarm.view.volumes.entries()].map(([, row]) => row);
    return rows.find(({ spec }) => spec.LocalName === name) ?? assert.fail(`no volume ${name}`);
  }

  electLeader(): void {
    this.swarm.electLeader();
    void this.#term[Symbol.asyncDispose]();
    this.transfers = this.#startManager();
  }

  async startAgent(nodeId: string): Promise<void> {
    const { swarm } = this;
    const machine = this.machine(nodeId);
    if (machine.agent !== undefined) return;
    const scope = new Scope((_, error) => assert.fail(String(error)));
    const files = {
      read: async () => machine.file,
      async replace(_: string, bytes: Uint8Array) {
        if (!scope.closed) machine.file = Buffer.from(bytes);
      },
    };
    const runner = new VolumeTransferRunner(scope, {
      nodeId,
      nodeName: nodeId,
      clock: swarm.clock,
      jobs: new JobSupervisor(swarm.clock),
      logger: swarm.context.logger,
      volumes: this.#createEngine(nodeId),
      copies: await PendingCopyStore.open(files, "copies"),
      sync: async (reports, copies) => {
        if (machine.partition !== undefined) await machine.partition;
        return this.transfers.sync({ nodeId, reports, copies });
      },
      findMissingData: async () => machine.dataError,
      async prefetch({ task }) {
        const image = task.spec.ContainerSpec?.Image;
        if (image === machine.missingImage)
          throw new KvorumError("not-found", `No such image: ${image}`);
      },
      refreshInventory: async () => this.#reportInventory(nodeId),
    });
    machine.agent = { scope, runner };
    Object.assign(swarm.nodes.get(nodeId) ?? {}, { connected: true });
  }

  /** Ends an agent and its workers. Its tasks keep running. */
  async killAgent(nodeId: string): Promise<void> {
    const machine = this.machine(nodeId);
    await machine.agent?.scope[Symbol.asyncDispose]();
    machine.agent = undefined;
    Object.assign(this.swarm.nodes.get(nodeId) ?? {}, { connected: false });
  }

  /** Advances time until `isDone`, while every running task writes to its volumes. */
  async runUntil(what: string, isDone: () => boolean, limitMs = 120_000): Promise<void> {
    for (let elapsedMs = 0; !isDone(); elapsedMs += 50) {
      assert.ok(elapsedMs < limitMs, `timed out waiting until ${what}`);
      for (const [nodeId, { agent }] of this.machines) {
        const { volumes = [] } = this.swarm.store.workloads.assignments(nodeId).value;
        await agent?.runner.setVolumes(volumes);
        this.#reportInventory(nodeId);
      }
      await this.swarm.run(50);
      this.#write();
    }
  }

  run(ms: number): Promise<void> {
    const end = this.swarm.clock.now() + ms;
    return this.runUntil("the time is up", () => this.swarm.clock.now() >= end, 2 * ms + 100);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const nodeId of this.machines.keys()) await this.killAgent(nodeId);
    await this.#term[Symbol.asyncDispose]();
    await this.swarm[Symbol.asyncDispose]();
  }

  #startManager(): VolumeTransferManager {
    this.#term = new Scope((_, error) => assert.fail(String(error)));
    const manager = new VolumeTransferManager(this.swarm.context);
    manager.run(this.#term);
    return manager;
  }

  #listMounted(nodeId: string): readonly string[] {
    const running = this.swarm.nodes.get(nodeId)?.running ?? [];
    const getSources = (task: TaskRow | undefined): readonly string[] =>
      task?.spec.ContainerSpec?.Mounts?.map(({ Source = "" }) => Source) ?? [];
    return running.flatMap((id) => getSources(this.swarm.view.tasks.get(id)));
  }

  /** Checks that each task finds every acknowledged write, and adds one. */
  #write(): void {
    for (const [nodeId, { volumes }] of this.machines)
      for (const name of this.#listMounted(nodeId)) {
        const volume = volumes.get(name) ?? { labels: {}, writes: 0 };
        volumes.set(name, volume);
        const expected = this.#acknowledged.get(name) ?? 0;
        assert.equal(
          volume.writes,
          expected,
          `a task on ${nodeId} found the wrong data in ${name}`,
        );
        this.#acknowledged.set(name, ++volume.writes);
      }
  }

  #reportInventory(nodeId: string): void {
    const { volumes, agent } = this.machine(nodeId);
    const node = this.swarm.view.nodes.get(nodeId);
    if (agent === undefined || node === undefined || !this.reportsInventory) return;
    const listed = [...volumes]
      .filter(([localName]) => !agent.runner.isPendingCopy(localName))
      .map(([localName, { labels }]) => {
        const id = labels[ENGINE_VOLUME_LABELS.id];
        const generation = Number(labels[ENGINE_VOLUME_LABELS.generation]);
        return { localName, ...(id !== undefined && { id, generation }) };
      });
    const inventory = { volumes: listed };
    if (deepEqual(inventory, node.inventory)) return;
    const put = { ...omitStoreMetadata(node), inventory };
    this.swarm.write([{ table: "nodes", seen: undefined, put }]);
  }

  #createEngine(nodeId: string): VolumeAccess {
    const machine = this.machine(nodeId);
    const { volumes } = machine;
    const work = async (signal: AbortSignal, failure?: () => string | false): Promise<void> => {
      await sleepUnlessAborted(this.swarm.clock, JOB_MS, signal);
      const error = signal.aborted ? "stopped" : failure?.();
      if (error) throw new KvorumError("unavailable", error);
    };
    const checkDisk = (): string | false => machine.isDiskFull && "not enough disk space";
    return {
      prepare: async () => ({ Image: "", Cmd: [], Env: [] }),
      getLabels: async (name) => volumes.get(name)?.labels,
      create: async (name, labels) => void volumes.set(name, { labels, writes: 0 }),
      remove: async (name) => void volumes.delete(name),
      findRunningUser: async (name) =>
        this.#listMounted(nodeId).includes(name) ? "task" : undefined,
      removeWorkers: async () => undefined,
      run: async (name, job, signal, onProgress) => {
        if (job.kind === "measure") {
          const totalBytes = volumes.has(name) ? 100 * 2 ** 20 : 0;
          onProgress?.({ totalBytes, spareBytes: machine.spareBytes });
          return [];
        }
        const volume = volumes.get(name) ?? assert.fail(`${nodeId} has no ${name}`);
        if (job.kind === "send" || job.kind === "stage") {
          const listener: Listener = { volume, signal };
          onProgress?.({
            endpoint: { host: nodeId, port: this.#listeners.push(listener), key: "" },
          });
          const hasPeer = (): boolean =>
            job.kind === "send" && job.isCopy ? listener.result !== undefined : this.hasClient;
          do await work(signal, () => listener.result === "broken" && "the connection broke");
          while (!hasPeer());
          if (job.kind === "stage")
            await work(signal, checkDisk).then(() => (volume.staged = IMPORTED));
        } else if (job.kind === "copy") {
          const sender = this.#listeners[job.from.port - 1] ?? assert.fail("no listener");
          const { writes } = sender.volume;
          const isBroken = (): boolean => sender.signal.aborted || sender.result !== undefined;
          await work(signal, () => checkDisk() || (isBroken() && "the connection broke")).catch(
            (error: unknown) => {
              sender.result = "broken";
              throw error;
            },
          );
          volume.writes = writes;
          sender.result = "done";
        } else {
          await work(signal);
          if (job.kind === "commit" && volume.staged !== undefined) {
            volume.writes = volume.staged;
            this.#acknowledged.set(name, volume.writes);
          }
          volume.staged = undefined;
          if (job.kind === "discard") onProgress?.({ isEmpty: volume.writes === 0 });
        }
        return [];
      },
    };
  }
}
