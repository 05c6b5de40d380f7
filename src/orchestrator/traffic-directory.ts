import { pause } from "../lib/platform/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import { newSwarmId, type TrafficChanges, type TrafficQuestion } from "../model/index.ts";
import type { OrchestratorContext } from "../server/index.ts";
import { TRAFFIC_GONE_MS, TRAFFIC_TAKEN_MS } from "./limits.ts";
import { NodeAddressList } from "./node-addresses.ts";
import { TrafficTable } from "./traffic-table.ts";

/** A node that balances traffic, and what it knows. */
interface Follower {
  version: number;
  busy: ReadonlySet<string>;
  /** Published ports that are not open there, and why. */
  closed: Readonly<Record<string, string>>;
  /** Questions that wait for their answer. */
  waiting: number;
  gone: Disposable | undefined;
}

/**
 * Tells nodes where the tasks of services are. A node's next question says what it has taken in, so it knows when nobody sends a task anything any more: then
 * it may stop.
 */
export class TrafficDirectory {
  readonly #context: OrchestratorContext;
  readonly #table = new TrafficTable();
  readonly #addresses = new NodeAddressList();
  /** Digest of the node addresses when waiting nodes were last woken. */
  #announcedDigest = "";
  readonly #followers = new Map<string, Follower>();
  /** Wakes nodes that wait for changes, and tasks that wait for nodes. */
  readonly #nodes = new Set<() => void>();
  readonly #tasks = new Set<() => void>();
  /** Versions of another leader say nothing here. */
  readonly #name: string;
  /** Grows when this server ceases to lead. */
  #term = 0;
  #armed = false;
  /** Whether any node has requested the node addresses. Until then they are not computed. */
  #servesAddresses = false;
  /** From then on, nodes that have not asked send no traffic. */
  #knownAt = 0;
  #closed = false;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#name = newSwarmId(context.platform.random);
  }

  /** This server leads from now on. Nodes ask it within moments; until then it does not know them. */
  open(): void {
    this.#closed = false;
    this.#knownAt = this.#context.platform.clock.now() + TRAFFIC_GONE_MS;
  }

  /** Sends everybody away who waits or comes later: this server leads no more. A question that waits would hold up the end of the process. */
  close(): void {
    this.#closed = true;
    this.#term += 1;
    this.#followers.clear();
    wake(this.#nodes);
    wake(this.#tasks);
  }

  /** Why a published port, such as `8080/tcp`, is not open on a node; empty: nothing is known against it. */
  portFault(nodeId: string, port: string): string {
    return this.#followers.get(nodeId)?.closed[port] ?? "";
  }

  async changes({ nodeId, seen, busy, closed = {}, partial = false, nodesDigest, waitMs }: TrafficQuestion): Promise<TrafficChanges> {
    const [name, version] = seen.split("/");
    const known = name === this.#name ? Number(version) : 0;
    const follower = this.#followers.get(nodeId) ?? { version: 0, busy: new Set(), closed: {}, waiting: 0, gone: undefined };
    this.#followers.set(nodeId, follower);
    follower.gone?.[Symbol.dispose]();
    follower.version = known;
    follower.busy = new Set(busy);
    follower.closed = closed;
    follower.waiting += 1;
    this.#servesAddresses ||= nodesDigest !== undefined;
    wake(this.#tasks);
    const nodes = () => (nodesDigest === undefined ? undefined : this.#addresses.since(this.#context.view(), nodesDigest));
    await this.#until(() => this.#table.version > known || nodes()?.addresses !== undefined, { waitMs, among: this.#nodes });
    follower.waiting -= 1;
    if (follower.waiting === 0) {
      follower.gone = this.#context.platform.clock.after(TRAFFIC_GONE_MS, () => {
        if (this.#followers.get(nodeId) === follower) this.#followers.delete(nodeId);
        wake(this.#tasks);
      });
    }
    const addresses = nodes();
    return { seen: `${this.#name}/${this.#table.version}`, ...this.#table.since(known, partial), ...(addresses && { nodes: addresses }) };
  }

  /** Nodes that do not say what they know are waited for only shortly: they may hang. */
  async retire({ taskId, waitMs }: { readonly taskId: string; readonly waitMs: number }): Promise<boolean> {
    this.#table.absorb(this.#context.view());
    const version = this.#table.retire(taskId);
    wake(this.#nodes);
    const all = (holds: (follower: Follower) => boolean): boolean =>
      [...this.#followers].every(([nodeId, follower]) => holds(follower) || this.#isDown(nodeId));
    const { clock } = this.#context.platform;
    if (clock.now() < this.#knownAt) await pause(clock, Math.min(waitMs, this.#knownAt - clock.now()));
    const isOut = await this.#until(() => all(({ version: known }) => known >= version), { waitMs: Math.min(waitMs, TRAFFIC_TAKEN_MS), among: this.#tasks });
    return (await this.#until(() => all(({ busy }) => !busy.has(taskId)), { waitMs, among: this.#tasks })) && isOut;
  }

  #isDown(nodeId: string): boolean {
    return (this.#context.view().nodes.get(nodeId)?.status.state ?? "down") === "down";
  }

  /** Resolves with `true` when it holds, with `false` after so long. Rejects with `unavailable` when this server ceases to lead. */
  async #until(holds: () => boolean, { waitMs, among }: { readonly waitMs: number; readonly among: Set<() => void> }): Promise<boolean> {
    const { clock } = this.#context.platform;
    const end = clock.now() + waitMs;
    for (const term = this.#term; ; ) {
      if (this.#closed || this.#term !== term) throw new KvorumError("unavailable", "The leader has changed: ask again");
      this.#table.absorb(this.#context.view());
      if (holds()) return true;
      const leftMs = end - clock.now();
      if (leftMs <= 0) return false;
      this.#arm();
      await new Promise<void>((resolve) => {
        const done = (): void => {
          timer[Symbol.dispose]();
          among.delete(done);
          resolve();
        };
        const timer = clock.after(leftMs, done);
        among.add(done);
      });
    }
  }

  #addressesChanged(): boolean {
    if (!this.#servesAddresses) return false;
    const before = this.#announcedDigest;
    this.#announcedDigest = this.#addresses.since(this.#context.view(), before).digest;
    return this.#announcedDigest !== before;
  }

  #arm(): void {
    if (this.#armed) return;
    this.#armed = true;
    this.#context.onceChanged(() => {
      this.#armed = false;
      const { version } = this.#table;
      this.#table.absorb(this.#context.view());
      if (this.#table.version !== version || this.#addressesChanged()) {
        wake(this.#nodes);
        wake(this.#tasks);
      } else if (this.#nodes.size + this.#tasks.size > 0) this.#arm();
    });
  }
}

function wake(waiting: ReadonlySet<() => void>): void {
  for (const done of [...waiting]) done();
}
