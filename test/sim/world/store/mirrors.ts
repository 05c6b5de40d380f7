import { isDeepStrictEqual } from "node:util";
import { utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import { writeInstanceWithChecks, writeKvEntry } from "../../../../src/model/index.ts";
import type { StateStore } from "../../../../src/server/state/index.ts";
import { ChangeMirror } from "../../../support/change-mirror.ts";
import type { SimRandom } from "../../engine/random.ts";
import { Api } from "../api.ts";
import { defineCases } from "../cases.ts";
import type { Feature, FeatureRun, World, WorldAgent } from "../interfaces.ts";
import { buildReaderRules, KeyWriter } from "./keys.ts";

const PREFIX = "mirror/a/";
const SERVICE = { service: "mirrored", connect: false, tags: [], nodeMeta: {} };
const NODES = ["mirrored-1", "mirrored-2", "mirrored-hidden"];
const KEYS = ["mirror/a/1", "mirror/a/2", "mirror/a/b/1", "mirror/a/b/hidden", "mirror/c"];
/** The restricted token sees exactly the rows without "hidden" in their key or node. */
const READER_RULES = `${buildReaderRules(PREFIX)}
  service "${SERVICE.service}" { policy = "read" }
  node_prefix "mirrored-" { policy = "read" }
  node "mirrored-hidden" { policy = "deny" }`;
const HIDDEN_ROW = /"(Key|Node)":"[^"]*hidden/;

const countLocked = defineCases("mirrors/locked keys", ["mirrors"]);
const countBinary = defineCases("mirrors/binary keys", ["mirrors"]);
const countHiddenKey = defineCases("mirrors/hidden keys", ["mirrors", "acls"]);
const countHiddenNode = defineCases("mirrors/hidden nodes", ["mirrors", "acls"]);
const countOverrun = defineCases(
  "mirrors/overrun log",
  ["mirrors", "small-logs"],
  ["faults", "small-pages"],
);

interface Follower {
  readonly subject: string;
  readonly reader: Api;
  readonly mirror: ChangeMirror;
  /** The mirror's contents at each index that it reported. */
  readonly reports: { index: number; rows: readonly unknown[] }[];
}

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
  readonly #followers: Follower[] = [];
  readonly #api: Api;
  readonly #keys: KeyWriter;
  #restricted: Api | undefined;
  #finalIndex = 0;
  #isDone = false;

  constructor(world: World, random: SimRandom) {
    this.#world = world;
    this.#random = random;
    this.#api = new Api(world, random);
    this.#keys = new KeyWriter(this.#api, PREFIX);
  }

  async setUp(): Promise<void> {
    if (this.#world.plan.acls) this.#restricted = await this.#api.withRules("mirror", READER_RULES);
  }

  onApplied(_agent: WorldAgent, state: StateStore): void {
    if (!this.#observed.has(state)) {
      this.#observed.add(state);
      const next = (this.#versions.at(-1)?.index ?? 0) + 1;
      if (next < state.lastIndex) this.#versions.push({ index: next });
      const { changes } = state;
      // A command that is larger than the log leaves it at once.
      changes.onAppend((position) =>
        this.#record(state, position < changes.end ? changes.getIndex(position) : changes.floor),
      );
    }
    this.#record(state, state.lastIndex);
  }

  async run(signal: AbortSignal): Promise<void> {
    for (const subject of Object.keys(SUBJECTS))
      for (const query of ["", "?stale"])
        for (const reader of [this.#api, this.#restricted ?? this.#api])
          void this.#follow(subject, query, reader);
    while (!signal.aborted) {
      void this.#write(this.#random.pick(this.#world.agents));
      if (this.#random.int(4) === 0) this.#random.pick(this.#followers).mirror.disconnect();
      await this.#world.scheduler.sleep(this.#random.int(300));
    }
    this.#finalIndex = this.#versions.at(-1)?.index ?? 0;
  }

  async findDivergence(): Promise<string | undefined> {
    for (const follower of this.#followers) this.#checkReports(follower);
    for (const { subject, reader, mirror } of this.#followers) {
      if (mirror.index < this.#finalIndex)
        return `a mirror is at index ${mirror.index} instead of ${this.#finalIndex}`;
      const path = subject.startsWith("kv/") ? `${subject}?recurse` : `health/${subject}`;
      const result = await reader.send("GET", path);
      const listed = result.status === 404 ? [] : result.status === 200 && result.json();
      if (!isDeepStrictEqual(listRows(mirror), listed))
        return `the mirror of ${subject} differs from its token's list: ${result.text}`;
    }
    return undefined;
  }

  async check(): Promise<void> {
    this.#isDone = true;
    for (const follower of this.#followers) {
      follower.mirror.disconnect();
      this.#checkReports(follower);
      countOverrun(follower.mirror.resets.filter((reason) => reason === "too-old").length);
    }
    for (const Node of NODES) await this.#api.put("catalog/deregister", { Node });
  }

  #checkReports({ subject, reader, reports }: Follower): void {
    for (const { index, rows } of reports.splice(0)) {
      const stored = this.#versions.findLast((version) => version.index <= index)?.rows?.[subject];
      if (stored === undefined) continue;
      const visible = stored.filter((row) => reader !== this.#restricted || !HIDDEN_ROW.test(row));
      const expected: { Key?: string; Session?: string }[] = JSON.parse(`[${visible.join()}]`);
      if (!isDeepStrictEqual(rows, expected))
        this.#world.scheduler.fail(
          "mirrors",
          `${subject} at index ${index} is ${JSON.stringify(rows)} instead of [${visible}]`,
        );
      countLocked(expected.filter(({ Session }) => Session).length);
      countBinary(expected.filter(({ Key }) => Key?.includes("\ufffd")).length);
      const countHidden = subject.startsWith("kv/") ? countHiddenKey : countHiddenNode;
      countHidden(stored.length - visible.length);
    }
  }

  #record(state: StateStore, index: number): void {
    if (this.#isDone || index <= (this.#versions.at(-1)?.index ?? 0)) return;
    const rows = Object.entries(SUBJECTS).map(([subject, read]) => [subject, read(state)]);
    this.#versions.push({ index, rows: Object.fromEntries(rows) });
  }

  async #follow(subject: string, query: string, reader: Api): Promise<void> {
    const { agents, scheduler } = this.#world;
    const mirror = new ChangeMirror(subject + query);
    const reports: Follower["reports"] = [];
    mirror.onIndex = () => reports.push({ index: mirror.index, rows: listRows(mirror) });
    this.#followers.push({ subject, reader, mirror, reports });
    while (!this.#isDone) {
      await this.#random.pick(agents).follow(mirror, reader.token);
      await scheduler.sleep(100 + this.#random.int(2_000));
    }
  }

  #write(agent: WorldAgent): Promise<unknown> {
    const random = this.#random;
    if (random.chance(0.4)) return this.#keys.writeAtRandom();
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

/** Returns a mirror's rows as a list shows them, without the exact bytes of binary names. */
function listRows({ list }: ChangeMirror): readonly unknown[] {
  return (list as readonly { KeyBase64?: string }[]).map(({ KeyBase64: _, ...row }) => row);
}
