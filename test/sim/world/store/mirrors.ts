import assert from "node:assert/strict";
import { utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import { writeInstanceWithChecks, writeKvEntry } from "../../../../src/model/index.ts";
import type { StateStore } from "../../../../src/server/state/index.ts";
import { ChangeMirror } from "../../../support/change-mirror.ts";
import type { SimRandom } from "../../engine/random.ts";
import { Api } from "../api.ts";
import type { Feature, FeatureRun, World, WorldAgent } from "../interfaces.ts";

const PREFIX = "mirror/a/";
const SERVICE = { service: "mirrored", connect: false, tags: [], nodeMeta: {} };
const NODES = ["mirrored-1", "mirrored-2"];
const KEYS = ["mirror/a/1", "mirror/a/2", "mirror/a/b/1", "mirror/a/b/2", "mirror/c"];

/** Reads each subject from the tables, as JSON rows. */
const SUBJECTS: Readonly<Record<string, (state: StateStore) => readonly string[]>> = {
  [`kv/${PREFIX}`]: ({ kv }) =>
    kv.list(utf8ToByteString(PREFIX)).value.map((entry) => writeKvEntry(entry)),
  [`service/${SERVICE.service}`]: ({ health }) =>
    health.serviceNodes(SERVICE).value.map((row) => writeInstanceWithChecks(row)),
};

/** A mirror of a change stream equals the store at each index that it reports, on any agent. */
export const mirrorsFeature: Feature = {
  name: "mirrors",
  share: 0.5,
  excludes: ["quota"],
  create: (world, random) => new MirrorRun(world, random),
};

class MirrorRun implements FeatureRun {
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #observed = new WeakSet<StateStore>();
  /** The subjects from each index on. They are unknown for entries that were applied unobserved. */
  readonly #versions: { index: number; rows?: Readonly<Record<string, readonly string[]>> }[] = [];
  readonly #mirrors: ChangeMirror[] = [];
  readonly #reports: { subject: string; index: number; rows: readonly unknown[] }[] = [];
  #finalIndex = 0;
  #isDone = false;

  constructor(world: World, random: SimRandom) {
    this.#world = world;
    this.#random = random;
  }

  onApplied(_agent: WorldAgent, state: StateStore): void {
    if (!this.#observed.has(state)) {
      this.#observed.add(state);
      const next = (this.#versions.at(-1)?.index ?? 0) + 1;
      if (next < state.lastIndex) this.#versions.push({ index: next });
      state.changes.onAppend((position) => this.#record(state, state.changes.getIndex(position)));
    }
    this.#record(state, state.lastIndex);
  }

  async run(signal: AbortSignal): Promise<void> {
    for (const subject of Object.keys(SUBJECTS))
      for (const query of ["", "?stale", "?stale"]) void this.#follow(subject, query);
    while (!signal.aborted) {
      void this.#write(this.#random.pick(this.#world.agents));
      if (this.#random.int(8) === 0) this.#random.pick(this.#mirrors).disconnect();
      await this.#world.scheduler.sleep(this.#random.int(500));
    }
    this.#finalIndex = this.#versions.at(-1)?.index ?? 0;
  }

  findDivergence(): string | undefined {
    const late = this.#mirrors.find(({ index }) => index < this.#finalIndex);
    return late && `a mirror is at index ${late.index} instead of ${this.#finalIndex}`;
  }

  async check(): Promise<void> {
    this.#isDone = true;
    for (const mirror of this.#mirrors) mirror.disconnect();
    for (const { subject, index, rows } of this.#reports) {
      const stored = this.#versions.findLast((version) => version.index <= index)?.rows?.[subject];
      if (stored === undefined) continue;
      const message = `the mirror of ${subject} differs from the store at index ${index}`;
      assert.deepEqual(rows, JSON.parse(`[${stored.join()}]`), message);
    }
    for (const Node of NODES)
      await new Api(this.#world, this.#random).put("catalog/deregister", { Node });
  }

  #record(state: StateStore, index: number): void {
    if (this.#isDone || index <= (this.#versions.at(-1)?.index ?? 0)) return;
    const rows = Object.entries(SUBJECTS).map(([subject, read]) => [subject, read(state)]);
    this.#versions.push({ index, rows: Object.fromEntries(rows) });
  }

  async #follow(subject: string, query: string): Promise<void> {
    const { agents, scheduler, managementToken } = this.#world;
    const mirror = new ChangeMirror(subject + query);
    mirror.onIndex = () => this.#reports.push({ subject, index: mirror.index, rows: mirror.list });
    this.#mirrors.push(mirror);
    while (!this.#isDone) {
      await this.#random.pick(agents).follow(mirror, managementToken);
      await scheduler.sleep(100 + this.#random.int(2_000));
    }
  }

  #write(agent: WorldAgent): Promise<unknown> {
    const random = this.#random;
    const put = (path: string, body: unknown) => agent.http("PUT", `/v1/${path}`, { body });
    const createOp = () => {
      const Verb = random.pick(["set", "set", "set", "set", "delete", "delete-tree"]);
      const Key = random.pick(Verb === "delete-tree" ? ["mirror/", "mirror/a/b/"] : KEYS);
      return { KV: { Verb, Key, Flags: random.int(1_000) } };
    };
    const Node = random.pick(NODES);
    const ID = random.pick(["m1", "m2"]);
    const ServiceID = random.pick(["", ID]);
    const kind = random.int(8);
    if (kind < 4) return put("txn", Array.from({ length: kind + 1 }, createOp));
    if (kind === 4) return put("catalog/deregister", { Node, ServiceID });
    return put("catalog/register", {
      Node,
      Address: `192.0.2.${1 + random.int(2)}`,
      Service: { ID, Service: random.pick([SERVICE.service, SERVICE.service, "renamed"]) },
      Check: { Name: `check${ServiceID}`, ServiceID, Status: random.pick(["passing", "warning"]) },
    });
  }
}
