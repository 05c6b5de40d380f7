// Checks what depends on time. The safety rules are checked against spec/raft.qnt.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DEFAULT_TIMING } from "../../../../../src/cluster/raft/core/index.ts";
import { markSlowAfter } from "../../../../support/slow.ts";
import { bootstrapped, Cluster, emptyDisk, id, type Server, voters } from "./cluster.ts";

/** Returns a seeded xorshift generator. */
function createRandom(seed: number): (below: number) => number {
  let state = (seed * 2654435761 + 88675123) >>> 0 || 1;
  return (below) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    state >>>= 0;
    return state % below;
  };
}

/** Asserts that no leader holds its lease while another server leads a later term. */
function assertLeaseIsExclusive(servers: readonly Server[]): void {
  const leaders = servers.filter(({ core }) => core.role === "leader");
  for (const { name, core } of leaders.filter((leader) => leader.core.holdsLease(1))) {
    for (const other of leaders) {
      assert.ok(
        other.core.term <= core.term,
        `${name} holds the lease in term ${core.term}, and ${other.name} leads term ${other.core.term}`,
      );
    }
  }
}

const NAMES = ["a", "b", "c", "d"];

class Fuzzer {
  readonly cluster: Cluster;
  readonly #pick: (below: number) => number;
  #proposed = 0;
  #reads = 0;

  constructor(seed: number) {
    this.#pick = createRandom(seed);
    const random = (_: string, below: number): number => this.#pick(below);
    const three = voters("a", "b", "c");
    this.cluster = new Cluster(
      { a: bootstrapped(three), b: bootstrapped(three), c: bootstrapped(three), d: emptyDisk() },
      {
        random,
        tail: { entries: 4, bytes: 2000 },
        timing: { ...DEFAULT_TIMING, idleHeartbeatTicks: 10 },
      },
    );
  }

  #name(): string {
    return NAMES[this.#pick(NAMES.length)] ?? "a";
  }

  act(): void {
    const { cluster } = this;
    const roll = this.#pick(1000);
    const name = this.#name();
    if (roll < 560) this.#deliverRandomMessage();
    else if (roll < 720) cluster.post(name, cluster.at(name).sync());
    else if (roll < 860) for (const each of NAMES) cluster.tick(each, 1, 1);
    else if (roll < 950) cluster.propose(name, `${++this.#proposed}`);
    else if (roll < 960) this.#crash(name);
    else if (roll < 970) this.#snapshot(name);
    else if (roll < 980) this.#change(name);
    else if (roll < 984) cluster.step(name, { kind: "transfer", to: undefined });
    else if (roll < 988) cluster.step(name, { kind: "read", batch: ++this.#reads });
    else if (roll < 992) cluster.step(name, { kind: "unreachable", id: id(this.#name()) });
    else if (roll < 994) cluster.step(name, { kind: "stalled" });
    else if (roll < 997) cluster.isolate(name);
    else cluster.heal();
    assertLeaseIsExclusive([...cluster.servers.values()]);
  }

  #deliverRandomMessage(): void {
    const { inFlight: letters } = this.cluster;
    if (letters.length === 0) return;
    const at = this.#pick(3) === 0 ? this.#pick(letters.length) : 0;
    const [envelope] = letters.splice(at, 1);
    if (envelope === undefined) return;
    const fate = this.#pick(20);
    if (fate === 0) return;
    if (fate === 1) letters.push(envelope);
    this.cluster.deliver(envelope);
  }

  #crash(name: string): void {
    const { cluster } = this;
    // Messages in flight to a crashed process are lost.
    cluster.inFlight = cluster.inFlight.filter((envelope) => envelope.to !== name);
    cluster.at(name).crash();
    cluster.step(name, { kind: "start" });
  }

  #snapshot(name: string): void {
    const saved = this.cluster.at(name).snapshot();
    if (saved !== undefined) this.cluster.step(name, saved);
  }

  #change(name: string): void {
    const which = this.#name();
    const kinds = ["add-learner", "promote", "demote", "remove"] as const;
    const kind = kinds[this.#pick(4)] ?? "promote";
    const change =
      kind === "add-learner"
        ? { kind, id: id(which), address: `${which}:8300`, name: which }
        : { kind, id: id(which) };
    this.cluster.step(name, { kind: "change", change });
  }

  /** Stops injecting faults and checks that the cluster elects a leader and converges. */
  assertConverges(): void {
    const { cluster } = this;
    cluster.heal();
    cluster.inFlight = [];
    cluster.run(600);
    assert.equal(cluster.leaders.length, 1, "one leader after faults stop");
    const leader = cluster.at(cluster.leaders[0] ?? "");
    cluster.propose(leader.name, "last").settle().run(20);
    for (const server of leader.core.configuration.servers) {
      assert.deepEqual(cluster.at(server.id).content, leader.content, `${server.id} has caught up`);
    }
    assert.equal(leader.content.at(-1), "last");
  }
}

describe("RaftCore in a random network", () => {
  const { RAFT_SEED, RAFT_SEEDS } = process.env;
  const first = Number(RAFT_SEED ?? 1);
  for (
    let seed = first;
    seed < first + Number(RAFT_SEEDS ?? (RAFT_SEED === undefined ? 60 : 1));
    seed++
  ) {
    it(`keeps the lease exclusive, and converges after the faults, seed=${seed}${markSlowAfter(5, seed)}`, () => {
      const fuzzer = new Fuzzer(seed);
      for (let n = 0; n < 6000; n++) fuzzer.act();
      fuzzer.assertConverges();
    });
  }
});
