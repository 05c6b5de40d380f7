import type { Change, Query } from "../history.ts";
import { DataClient, SERVICE } from "./data-client.ts";
import { Filler } from "./filler.ts";
import { runKeyedWrites } from "./keyed-writer.ts";
import { type Caller, parseBody, type Recorder, type Token } from "./recorder.ts";
import { contendWithSession, SESSION_LOCKS } from "./sessions.ts";
import type { TargetAgent } from "./target.ts";
import { Watcher } from "./watcher.ts";

/** Keys that are never deleted. */
const REGISTERS = ["group1/key1", "group1/key2", "group1/key3"] as const;
const TREE_KEYS = ["tree/1", "tree/a/1", "tree/a/2", "tree/a/b/1", "tree/a/b/2"] as const;
const TREE_PREFIXES = ["tree/", "tree/a/", "tree/a/b/"] as const;
/** Written once, so that nothing may wake its watcher. */
const IDLE_KEY = "idle/1";
const MODES = ["consistent", "default", "stale", "stale"] as const;

type Subject = Omit<Query, "mode">;

const CHANGING: readonly Subject[] = [
  { view: "key", key: "group1/key1" },
  { view: "key", key: "tree/a/1" },
  { view: "prefix", key: "group1/" },
  ...TREE_PREFIXES.map((key): Subject => ({ view: "prefix", key })),
  { view: "health", key: SERVICE },
];
const WATCHED: readonly Subject[] = [
  ...CHANGING,
  { view: "prefix", key: "idle/" },
  { view: "key", key: "missing" },
];
const DNS: Subject = { view: "dns", key: SERVICE };
const READ: readonly Subject[] = [...CHANGING, DNS, DNS];

const POLICY = {
  Name: "guarantees",
  Rules: ["key", "node", "service"]
    .map((kind) => `${kind}_prefix "" { policy = "write" }`)
    .join("\n"),
};
const FINAL_WRITES = 8;

/** The clients whose history the guarantees are checked on. */
export class Workload {
  readonly #recorder: Recorder;
  readonly #data: DataClient;
  readonly #filler: Filler | undefined;
  readonly #watchers: readonly Watcher[];
  #newestToken: Token | undefined;
  #sessions = 0;

  constructor(recorder: Recorder) {
    const { quotaBytes, random } = recorder.target;
    this.#recorder = recorder;
    this.#data = new DataClient(recorder);
    this.#filler = quotaBytes === undefined ? undefined : new Filler(recorder, quotaBytes);
    this.#watchers = WATCHED.map((subject, at) => {
      const agent = random.chance(0.7) ? recorder.pickAgent() : undefined;
      const query = { ...subject, mode: random.pick(MODES) };
      return new Watcher(recorder, this.#data, { client: `watcher-${at + 1}`, agent }, query);
    });
  }

  /** Writes the initial data to a healthy cluster. */
  async setUp(): Promise<void> {
    const recorder = this.#recorder;
    const caller = { client: "set-up" };
    if (this.#hasAcls()) await recorder.prepare("/v1/acl/policy", POLICY);
    for (const key of [...REGISTERS, IDLE_KEY])
      await recorder.retry(key, () => this.#data.set(caller, key));
    for (const { key } of SESSION_LOCKS) await recorder.prepare(`/v1/kv/${key}`, "");
    await recorder.retry(SERVICE, () => this.#data.moveService(caller));
    await this.#filler?.setUp();
  }

  /** Runs all clients until `signal` aborts. The faults must have ended by then. */
  async run(signal: AbortSignal): Promise<void> {
    const recorder = this.#recorder;
    await Promise.all([
      recorder.repeatOnEach(signal, 2, (agent) => this.#writeRegister(agent)),
      recorder.repeatOnEach(signal, 2, (agent) => this.#writeTree(agent)),
      recorder.repeatOnEach(signal, 5, (agent) =>
        this.#data.moveService(this.#pickCaller("mover", agent)),
      ),
      recorder.repeat(signal, 8, () => contendWithSession(recorder, `session-${++this.#sessions}`)),
      recorder.repeat(signal, 1, () => this.#readRepeatedly(recorder.pickAgent())),
      this.#hasAcls() && recorder.repeat(signal, 10, () => this.#useNewToken()),
      runKeyedWrites(recorder, signal),
      this.#filler?.run(signal),
      ...this.#watchers.map((watcher) => watcher.run(signal)),
    ]);
  }

  /**
   * Reads the final state of a healthy cluster. Then writes one key, which must wake its watchers
   * and no others. No other client may delete keys meanwhile.
   */
  async finish(wakeWithinMs: number): Promise<void> {
    const recorder = this.#recorder;
    await Promise.all(this.#watchers.map((watcher) => watcher.finish(wakeWithinMs)));
    recorder.history.deletesEndedMs = recorder.target.now();
    const written = new AbortController();
    const watching = this.#watchers.map((watcher) => watcher.run(written.signal));
    for (let count = 0; count < FINAL_WRITES; count++) {
      await recorder.pause(2);
      await this.#data.set({ client: "final" }, REGISTERS[0]);
    }
    written.abort();
    await Promise.all(watching);
  }

  #hasAcls(): boolean {
    return this.#recorder.target.getManagementToken() !== "";
  }

  /** Picks a token for a write. A restore can delete the newest one, so not all writes use it. */
  #pickCaller(client: string, agent: TargetAgent): Caller {
    const usesNewest = this.#recorder.target.random.chance(0.5);
    return { client, agent, token: usesNewest ? this.#newestToken : undefined };
  }

  #writeRegister(agent: TargetAgent): Promise<unknown> {
    const { random } = this.#recorder.target;
    const caller = this.#pickCaller("writer", agent);
    if (random.chance(0.5)) return this.#data.set(caller, random.pick(REGISTERS));
    if (random.chance(0.5)) return this.#swap(caller, random.pick(REGISTERS));
    return this.#data.transact(caller, this.#buildSets(REGISTERS));
  }

  #writeTree(agent: TargetAgent): Promise<unknown> {
    const { random } = this.#recorder.target;
    const data = this.#data;
    const caller = this.#pickCaller("tree-writer", agent);
    const key = random.pick(TREE_KEYS);
    const deleteTree: Change = { verb: "delete-tree", key: random.pick(TREE_PREFIXES) };
    const choice = random.float();
    if (choice < 0.25) return data.set(caller, key);
    if (choice < 0.35) return this.#swap(caller, key);
    if (choice < 0.5) return data.transact(caller, this.#buildSets(TREE_KEYS));
    if (choice < 0.85) return data.write(caller, { verb: "delete", key });
    if (choice < 0.95) return data.write(caller, deleteTree);
    return data.transact(caller, [deleteTree, ...this.#buildSets([key])]);
  }

  #buildSets(keys: readonly string[]): readonly Change[] {
    const value = this.#data.createValue();
    return keys.map((key) => ({ verb: "set", key, value }));
  }

  async #swap(caller: Caller, key: string): Promise<void> {
    const data = this.#data;
    const { outcome, entries } = await data.read(caller, { view: "key", key, mode: "default" });
    if (outcome !== "ok") return;
    await this.#recorder.pause(1);
    await data.write(caller, { verb: "cas", key, value: data.createValue(), expected: entries[0] });
  }

  /** Sends a few reads without a pause, so that even a short step back in time shows. */
  async #readRepeatedly(agent: TargetAgent): Promise<void> {
    const { random } = this.#recorder.target;
    const subject = random.pick(READ);
    do await this.#data.read({ client: "reader", agent }, { ...subject, mode: random.pick(MODES) });
    while (random.chance(0.4));
  }

  /** Creates a token, and at once reads with it on every agent. */
  async #useNewToken(): Promise<void> {
    const recorder = this.#recorder;
    const { agents, random } = recorder.target;
    const client = "token-user";
    const body = { Policies: [{ Name: POLICY.Name }] };
    const { call, response } = await recorder.send({ client }, "PUT", "/v1/acl/token", { body });
    const secret = parseBody<{ SecretID: string }>(response)?.SecretID;
    if (secret === undefined) return;
    const token = { secret, creation: call };
    this.#newestToken = token;
    const query: Query = { view: "key", key: REGISTERS[0], mode: random.pick(MODES) };
    await Promise.all(agents.map((agent) => this.#data.read({ client, agent, token }, query)));
  }
}
