import assert from "node:assert/strict";
import type { ByteString } from "../../../../src/lib/util/byte-string.ts";
import type { StateStore } from "../../../../src/server/state/index.ts";
import type { SimRandom } from "../../engine/random.ts";
import { Api, mayBeRestoredSince } from "../api.ts";
import type { Feature, FeatureRun, HttpResult, World, WorldAgent } from "../interfaces.ts";

/** With this padding, half of the rows make a list that an agent holds at the default limits. */
const SLOTS = 24;
const PADDING = "x".repeat(8_000);
const SERVICE = { service: "held", connect: false, tags: [], nodeMeta: {} };

/** A row's name begins with its group, and the reader's token sees all groups but one. */
const GROUPS = ["a", "b", "c", "d"];
const getName = (slot: number): string => `${GROUPS[slot % GROUPS.length]}${slot}`;
const getRules = (hidden: string): string => `service "held" { policy = "read" }
  key_prefix "held/" { policy = "read" } key_prefix "held/${hidden}" { policy = "deny" }
  node_prefix "held-" { policy = "read" } node_prefix "held-${hidden}" { policy = "deny" }`;

interface List {
  readonly path: string;
  /** Returns the index of a full read, and its rows as `name:content`. */
  readFull(state: StateStore): { readonly index: number; readonly rows: readonly string[] };
  parse(result: HttpResult): readonly string[];
}

const LISTS: readonly List[] = [
  {
    path: "/v1/kv/held/?recurse",
    readFull(state) {
      const { index, value } = state.kv.list("held/" as ByteString);
      return { index, rows: value.map((row) => `${row.key.slice(5)}:${row.flags}`) };
    },
    parse: (result) =>
      result
        .json<{ Key: string; Flags: number }[]>()
        .map((row) => `${row.Key.slice(5)}:${row.Flags}`),
  },
  {
    path: "/v1/health/service/held?passing",
    readFull(state) {
      const { index, value } = state.health.serviceNodes(SERVICE);
      return { index, rows: value.map((row) => `${row.node.node.slice(5)}:${row.service.port}`) };
    },
    parse: (result) =>
      result
        .json<{ Node: { Node: string }; Service: { Port: number } }[]>()
        .map((row) => `${row.Node.Node.slice(5)}:${row.Service.Port}`),
  },
];

interface Observation {
  readonly agent: string;
  readonly list: List;
  readonly index: number;
  readonly rows: string;
  /** The groups of which one may have been hidden. "none" stands for the management token. */
  readonly hidden: readonly string[];
}

/** The rows that an agent shows equal a full read with the same token at the same index. */
export const heldListsFeature: Feature = {
  name: "held-lists",
  share: 0.25,
  excludes: ["quota"],
  create: (world, random) => new HeldListsRun(world, random),
};

class HeldListsRun implements FeatureRun {
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #api: Api;
  /** Each list's rows by index. A restore can give an index a second meaning. */
  readonly #fullReads = new Map(LISTS.map((list) => [list, new Map<number, Set<string>>()]));
  readonly #observations: Observation[] = [];
  #reader: { readonly token: string; readonly policy: unknown } | undefined;
  /** The hidden group, unless a change of the policy may be on its way. */
  #hidden: { readonly group: string } | undefined = { group: "a" };
  #hasLostChange = false;
  #version = 0;

  constructor(world: World, random: SimRandom) {
    this.#world = world;
    this.#random = random;
    this.#api = new Api(world, random);
  }

  onApplied(_agent: WorldAgent, state: StateStore): void {
    for (const [list, byIndex] of this.#fullReads) {
      const { index, rows } = list.readFull(state);
      if (rows.length > 0)
        byIndex.set(index, (byIndex.get(index) ?? new Set<string>()).add(rows.join()));
    }
  }

  async setUp(): Promise<void> {
    if (this.#world.plan.acls) {
      const { token } = await this.#api.withRules("held", getRules("a"));
      this.#reader = { token, policy: await this.#api.get("acl/policy/name/held", "ID") };
    }
    for (let slot = 0; slot < SLOTS; slot++) await this.#api.put("txn", this.#buildSet(slot));
  }

  async run(signal: AbortSignal): Promise<void> {
    const { agents, scheduler } = this.#world;
    const repeat = async (maxPauseMs: number, action: () => Promise<unknown>): Promise<void> => {
      for (; !signal.aborted; await scheduler.sleep(this.#random.int(maxPauseMs))) await action();
    };
    const clients = agents.filter(({ server }) => !server);
    const watchers = clients.flatMap((agent) =>
      [...LISTS, ...LISTS].map((list) => {
        const cursor = { index: 0 };
        return repeat(2_000, () => this.#read(agent, list, cursor));
      }),
    );
    await Promise.all([
      repeat(2_000, () => this.#write()),
      repeat(20_000, () => this.#changePolicy()),
      ...watchers,
    ]);
  }

  async check(): Promise<void> {
    for (const agent of this.#world.agents)
      for (const list of [...LISTS, ...LISTS]) await this.#read(agent, list, { index: 0 });
    let compared = 0;
    for (const { agent, list, index, rows, hidden } of this.#observations) {
      // A read between two entries of one batch has an index that no hook has seen.
      const full = [...(this.#fullReads.get(list)?.get(index) ?? [])];
      if (full.length === 0) continue;
      compared++;
      const hide = (text: string, group: string): string =>
        text
          .split(",")
          .filter((row) => !row.startsWith(group))
          .join();
      const expected = full.flatMap((text) => hidden.map((group) => hide(text, group)));
      assert.ok(
        expected.includes(rows),
        `${agent} shows ${rows} for ${list.path} at ${index}, instead of ${expected.join(" or ")}`,
      );
    }
    assert.ok(compared >= this.#observations.length / 2, "most indexes have no full read");
    await this.#api.delete("kv/held/?recurse");
    for (let slot = 0; slot < SLOTS; slot++)
      await this.#api.put("catalog/deregister", { Node: `held-${getName(slot)}` });
  }

  #buildSet(slot: number): readonly object[] {
    const [name, version] = [getName(slot), ++this.#version];
    const Service = { Service: "held", Port: version, Tags: [PADDING] };
    return [
      { KV: { Verb: "set", Key: `held/${name}`, Flags: version, Value: btoa(PADDING) } },
      { Node: { Verb: "set", Node: { Node: `held-${name}`, Address: "10.9.7.1" } } },
      { Service: { Verb: "set", Node: `held-${name}`, Service } },
    ];
  }

  #write(): Promise<HttpResult> {
    const slot = this.#random.int(SLOTS);
    const removal = [
      { KV: { Verb: "delete", Key: `held/${getName(slot)}` } },
      { Node: { Verb: "delete", Node: { Node: `held-${getName(slot)}` } } },
    ];
    return this.#api.send("PUT", "txn", this.#random.int(4) === 0 ? removal : this.#buildSet(slot));
  }

  async #changePolicy(): Promise<void> {
    if (this.#reader === undefined) return;
    const group = this.#random.pick(GROUPS);
    this.#hidden = undefined;
    const body = { Name: "held", Rules: getRules(group) };
    const { status } = await this.#api.send("PUT", `acl/policy/${this.#reader.policy}`, body);
    // A change without a response can take effect at any later time.
    this.#hasLostChange ||= status !== 200;
    if (!this.#hasLostChange) this.#hidden = { group };
  }

  async #read(agent: WorldAgent, list: List, cursor: { index: number }): Promise<void> {
    const mode = this.#random.pick(["", "&consistent", "&stale", "&stale", "&cached"]);
    const token = this.#random.int(2) === 0 ? this.#reader?.token : undefined;
    const blocking = this.#random.int(3) === 0 ? "" : `&index=${cursor.index}&wait=3s`;
    const before = this.#hidden;
    const result = await agent.http("GET", list.path + mode + blocking, token ? { token } : {});
    if (result.status !== 200) return;
    cursor.index = Number(result.headers["x-consul-index"]);
    const isCertain =
      before === this.#hidden &&
      /^(&consistent)?$/.test(mode) &&
      !mayBeRestoredSince(this.#world, 0);
    const groups = before !== undefined && isCertain ? [before.group] : GROUPS;
    const rows = list.parse(result).join();
    // After a restore, the token or its policy may be missing.
    if (rows === "" && token !== undefined) return;
    const hidden = token === undefined ? ["none"] : groups;
    this.#observations.push({ agent: agent.name, list, index: cursor.index, rows, hidden });
  }
}
