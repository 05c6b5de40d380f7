import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RaftLog, RaftMessage, RaftStorage } from "../../../src/cluster/raft/index.ts";
import { asLogIndex } from "../../../src/lib/util/ids.ts";
import { type FaultProfile, NO_FAULTS } from "../fault-profile.ts";
import { firstFailure } from "../first-failure.ts";
import type { Tamper } from "../platform/raft-transport.ts";
import type { RaftWorldOptions } from "../raft/raft-world.ts";

/**
 * An injected bug and the invariants that may detect it. The tests inject bugs to verify that the
 * checkers report real violations.
 */
interface InjectedBug {
  readonly bug: string;
  readonly caughtBy: RegExp;
  readonly weather?: Partial<FaultProfile>;
  readonly servers?: number;
  readonly plant: Omit<RaftWorldOptions, "seed" | "servers" | "weather">;
}

const ROUGH: Partial<FaultProfile> = {
  crashEveryMs: 600,
  downMs: [5, 300],
  partitionEveryMs: 1_200,
  partitionMs: [300, 2_500],
  lossRate: 0.02,
};
const MAX_SEEDS = 40;

/** Wraps Raft storage to override some log methods. */
function overrideLog(
  storage: RaftStorage,
  override: (log: RaftLog) => Partial<RaftLog>,
): RaftStorage {
  const { log } = storage;
  const honest: RaftLog = {
    load: () => log.load(),
    write: (batch) => log.write(batch),
    compact: (upTo) => log.compact(upTo),
    [Symbol.asyncDispose]: () => log[Symbol.asyncDispose](),
  };
  return {
    log: { ...honest, ...override(log) },
    snapshots: storage.snapshots,
    [Symbol.asyncDispose]: () => storage[Symbol.asyncDispose](),
  };
}

function forge(change: (message: RaftMessage) => RaftMessage): Tamper {
  return (message) => [change(message as RaftMessage)];
}

const INJECTED_BUGS: readonly InjectedBug[] = [
  {
    bug: "a server grants every vote request",
    caughtBy: /election safety/,
    plant: {
      tamper: forge((message) =>
        message.kind === "vote-response" ? { ...message, granted: true } : message,
      ),
    },
  },
  {
    bug: "a vote is lost on restart",
    caughtBy: /one vote a term|election safety/,
    servers: 5,
    weather: {
      crashEveryMs: 150,
      // Each transfer starts an election without a pre-vote.
      transferEveryMs: 100,
      downMs: [1, 20],
      powerLossShare: 1,
      latencyMs: [10, 400],
      partitionEveryMs: 0,
    },
    plant: {
      storage: (storage) =>
        overrideLog(storage, (log) => ({
          load: async () => {
            const stored = await log.load();
            return { ...stored, hardState: { ...stored.hardState, votedFor: undefined } };
          },
        })),
    },
  },
  {
    bug: "votes go to candidates whose log is behind",
    caughtBy: /leader completeness|committed entries stay|state-machine safety/,
    plant: {
      tamper: forge((message) =>
        message.kind === "vote-request"
          ? { ...message, lastIndex: asLogIndex(1e6), lastTerm: message.term }
          : message,
      ),
    },
  },
  {
    bug: "followers commit entries before a quorum has them",
    caughtBy:
      /before a quorum has synced it|state-machine safety|committed entries stay|a committed entry is never replaced/,
    servers: 5,
    plant: {
      tamper: forge((message) =>
        message.kind === "append"
          ? { ...message, commit: asLogIndex(message.prevIndex + message.entries.length) }
          : message,
      ),
    },
  },
  {
    bug: "a write is acknowledged before it is synced",
    caughtBy: /before a quorum has synced it/,
    plant: {
      storage: (storage, process) => {
        let last = Promise.resolve();
        return overrideLog(storage, (log) => ({
          write: (batch) => {
            last = last.then(() => log.write(batch)).catch(() => undefined);
            return new Promise((resolve) => void process.schedule(0.01, "io", resolve));
          },
        }));
      },
    },
  },
  {
    bug: "the leader never resends missing entries",
    caughtBy: /^convergence: not within/,
    plant: {
      tamper: (message) => ((message as RaftMessage).kind === "append-reject" ? [] : [message]),
    },
  },
  {
    bug: "servers stop granting votes after term 3",
    caughtBy: /^convergence: not within/,
    plant: {
      tamper: forge((message) =>
        message.kind === "vote-response" && message.term > 3
          ? { ...message, granted: false }
          : message,
      ),
    },
  },
  {
    bug: "conflicting log entries are not truncated",
    caughtBy: /log matching/,
    plant: {
      storage: (storage) =>
        overrideLog(storage, (log) => ({
          write: (batch) => log.write({ ...batch, truncateFrom: undefined }),
        })),
    },
  },
  {
    bug: "the state machine depends on the server's identity",
    caughtBy: /state-machine safety/,
    plant: {
      machine: (machine, process) => ({
        apply: (index, data) =>
          machine.apply(
            index,
            Buffer.from(Buffer.from(data).toString().replace("v3", `v3 on ${process.name}`)),
          ),
        applied: (upTo) => machine.applied(upTo),
        snapshot: () => machine.snapshot(),
        restore: (read, meta) => machine.restore(read, meta),
      }),
    },
  },
  {
    bug: "a leader's slow clock makes its lease outlast the followers' election timeout",
    caughtBy: /linearizability/,
    weather: { lossRate: 0, crashEveryMs: 0, partitionEveryMs: 800, partitionMs: [800, 1_600] },
    plant: {
      mayReadHere: (server) => {
        server.process?.runClockAt(server.node?.status().role === "leader" ? 0.1 : 1);
        return server.node?.holdsLease() === true;
      },
    },
  },
  {
    bug: "a leader serves default reads without checking its lease",
    caughtBy: /linearizability/,
    plant: { mayReadHere: (server) => server.node?.status().role === "leader" },
  },
  {
    bug: "any server serves default reads",
    caughtBy: /linearizability/,
    plant: { mayReadHere: (server) => server.node !== undefined },
  },
];

describe("a bug injected into Raft", () => {
  for (const planted of INJECTED_BUGS) {
    it(`is caught: ${planted.bug}`, async () => {
      const { plant, weather, servers = 3 } = planted;
      const world = (seed: number): RaftWorldOptions => ({
        ...plant,
        seed,
        servers,
        weather: { ...NO_FAULTS, ...ROUGH, ...weather },
      });
      const failure = await firstFailure({ seeds: MAX_SEEDS, stormMs: 6_000, world });
      assert.match(failure?.message ?? `not caught in ${MAX_SEEDS} seeds`, planted.caughtBy);
    });
  }
});
