import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import type { MembershipChange } from "../../../../../src/cluster/raft/core/types.ts";
import { bootstrapped, type Envelope, emptyDisk, id, voters } from "./cluster.ts";
import { describeConfiguration, describeEffect, describeEntry } from "./describe-effect.ts";
import { GatedCluster } from "./gated-cluster.ts";

const TRANSCRIPT_DIR = fileURLToPath(
  new URL("../../../../fixtures/transcripts/raft/", import.meta.url),
);

/** Runs a transcript's commands (lines starting with `> `) and returns the servers' effects. */
class TranscriptRunner {
  #cluster = new GatedCluster({});
  /** Messages that `delay` holds back until `release`. */
  readonly #delayed: Envelope[] = [];
  readonly #tails = { entries: 2, bytes: 1e6 };

  run(line: string): string[] {
    const [command = "", ...words] = line.split(" ");
    this.#do(command, words);
    return command === "show" ? this.#show() : this.#takeLines();
  }

  #do(command: string, words: readonly string[]): void {
    const cluster = this.#cluster;
    const [first = "", second = "", ...rest] = words;
    switch (command) {
      case "cluster":
        return this.#begin(words);
      case "tick":
        return cluster.tick(first, Number(second || 1));
      case "run":
        return void cluster.run(Number(first));
      case "settle":
        return void cluster.settle();
      case "lead":
        cluster.elect(first);
        this.#takeLines();
        return this.#addLine(
          `${first} is leader in term ${cluster.at(first).core.term}, and all followers know it`,
        );
      case "vote":
        while (cluster.at(first).core.role !== "leader") cluster.advanceOnce();
        return undefined;
      case "hold":
        return void cluster.stuck.add(first);
      case "resume":
        return void cluster.stuck.delete(first);
      case "gates":
        return cluster.enableGates((line) => this.#addLine(line));
      case "lose":
        cluster.at(first).disk = emptyDisk();
        return cluster.restart(first);
      case "pass":
        cluster.watch = () => true;
        return undefined;
      case "sync":
        return cluster.post(first, cluster.at(first).sync());
      case "propose":
        return void cluster.propose(first, second, ...rest);
      case "isolate":
        return cluster.isolate(first);
      case "cut":
        return void cluster.cut.add(`${first}>${second}`);
      case "delay":
        cluster.watch = (envelope) => {
          const isDelayed = envelope.from === first && (second === "" || envelope.to === second);
          return !isDelayed || !this.#delayed.push(envelope);
        };
        return undefined;
      case "release":
        cluster.watch = () => true;
        return void cluster.inFlight.push(...this.#delayed.splice(0));
      case "skip":
        return this.#skip(Number(first), words.slice(1));
      case "lease":
        return this.#addLine(
          `${first} ${cluster.at(first).core.holdsLease(0) ? "holds the lease" : "has no lease"}`,
        );
      case "heal":
        return cluster.heal();
      case "crash":
        return cluster.restart(first);
      case "change":
        return cluster.step(first, { kind: "change", change: parseChange(second, rest[0] ?? "") });
      case "transfer":
        return cluster.step(first, {
          kind: "transfer",
          to: second === "" ? undefined : id(second),
        });
      case "read":
        return cluster.step(first, { kind: "read", batch: Number(second) });
      case "unreachable":
        return cluster.step(first, { kind: "unreachable", id: id(second) });
      case "stall":
        return cluster.step(first, { kind: "stalled" });
      case "snapshot": {
        const saved = cluster.at(first).snapshot();
        return saved === undefined ? undefined : cluster.step(first, saved);
      }
      case "show":
        return undefined;
      default:
        throw new Error(`Unknown command "${command}"`);
    }
  }

  /** Handles `skip 5 a c`, which ticks the named servers (default: all) and prints nothing. */
  #skip(ticks: number, names: readonly string[]): void {
    const cluster = this.#cluster.settle();
    for (let n = 0; n < ticks; n++) {
      for (const name of names.length > 0 ? names : cluster.servers.keys()) cluster.tick(name);
      cluster.settle();
    }
    this.#takeLines();
  }

  /** Handles `cluster a b c + d`, which creates three voters and one server with an empty disk. */
  #begin(words: readonly string[]): void {
    const plus = words.indexOf("+");
    const names = plus < 0 ? words : words.slice(0, plus);
    const disks = [
      ...names.map((name) => [name, bootstrapped(voters(...names))]),
      ...(plus < 0 ? [] : words.slice(plus + 1).map((name) => [name, emptyDisk()])),
    ];
    this.#cluster = new GatedCluster(Object.fromEntries(disks), { tail: this.#tails });
    for (const [name, server] of this.#cluster.servers)
      server.onEffect = (effect) => this.#lines.push(describeEffect(name, effect));
  }

  readonly #lines: string[] = [];

  #addLine(line: string): void {
    this.#lines.push(line);
  }

  #takeLines(): string[] {
    return this.#lines.splice(0);
  }

  #show(): string[] {
    return [...this.#cluster.servers.values()].map(({ name, core, content }) => {
      const log: string[] = [];
      for (let index = core.firstIndex as number; index <= core.lastIndex; index++) {
        const entry = core.entryAt(index);
        if (entry !== undefined) log.push(describeEntry(entry));
      }
      return `${name}: ${core.role}, term ${core.term}, commit ${core.commitIndex}, of ${describeConfiguration(core.configuration)}; log ${log.join(" ") || "empty"}; has ${content.join(" ") || "nothing"}`;
    });
  }
}

function parseChange(kind: string, which: string): MembershipChange {
  if (kind === "add-learner") return { kind, id: id(which), address: `${which}:8300`, name: which };
  if (kind === "promote" || kind === "demote" || kind === "remove") return { kind, id: id(which) };
  throw new Error(`Unknown change "${kind}"`);
}

function play(text: string): string {
  const runner = new TranscriptRunner();
  const out: string[] = [];
  for (const line of text.split("\n")) {
    if (line.startsWith("> "))
      out.push(line, ...runner.run(line.slice(2)).map((output) => `  ${output}`));
    else if (line.startsWith("#") || line === "") out.push(line);
  }
  return out.join("\n");
}

describe("RaftCore matches the golden transcripts in test/fixtures/transcripts/raft (UPDATE=1 regenerates them)", () => {
  for (const file of readdirSync(TRANSCRIPT_DIR).filter((name) => name.endsWith(".txt"))) {
    it(file, () => {
      const written = readFileSync(`${TRANSCRIPT_DIR}${file}`, "utf8");
      const output = play(written);
      if (process.env["UPDATE"] === "1") writeFileSync(`${TRANSCRIPT_DIR}${file}`, output);
      else assert.equal(output, written);
    });
  }
});
