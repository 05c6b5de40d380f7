import {
  type Member,
  SerfCore,
  type SerfEffect,
  type SerfEvent,
  type SerfMessage,
  type SerfOptions,
  type SerfState,
} from "../../../../../src/cluster/gossip/core/index.ts";
import {
  decodeSerfMessage,
  decodeTags,
  encodeSerfMessage,
  encodeTags,
} from "../../../../../src/cluster/gossip/wire/serf.ts";

const META = encodeTags(new Map([["role", "node"]]));
export const bytes = (text: string): Uint8Array => Buffer.from(text);

export function member(name: string, state: Member["state"] = "alive"): Member {
  return {
    name,
    ip: Uint8Array.of(10, 0, 0, 1),
    port: 7946,
    meta: META,
    versions: Uint8Array.of(1, 5, 2, 2, 5, 4),
    incarnation: 1,
    state,
    sinceMs: 0,
    accusers: [],
  };
}

/** Test harness for a `SerfCore` named `self`. */
export class Harness {
  nowMs = 0;
  readonly core: SerfCore;

  constructor(options: Partial<SerfOptions> = {}) {
    this.core = new SerfCore(
      {
        name: "self",
        address: { ip: Uint8Array.of(10, 0, 0, 9), port: 7946 },
        reconnectTimeoutMs: 100_000,
        tombstoneTimeoutMs: 200_000,
        reconnectIntervalMs: 30_000,
        retransmitMult: 4,
        random: () => 0,
        wrap: (message) => Buffer.concat([Uint8Array.of(8), encodeSerfMessage(message)]),
        decodeTags,
        poolSize: () => 3,
        matches: (filters) => filters === undefined,
        ...options,
      },
      0,
    );
    this.member("join", member("self"));
  }

  member(change: "join" | "leave" | "update", of: Member): readonly SerfEffect[] {
    return this.core.step({ kind: "member", change, member: of }, this.nowMs);
  }

  receive(message: SerfMessage): readonly SerfEffect[] {
    return this.core.step({ kind: "message", message }, this.nowMs);
  }

  step(event: SerfEvent): readonly SerfEffect[] {
    return this.core.step(event, this.nowMs);
  }

  tick(nowMs: number): readonly SerfEffect[] {
    this.nowMs = nowMs;
    return this.step({ kind: "tick" });
  }

  /** Merges the state of a new peer, with these fields changed. */
  merge(fields: Partial<SerfState>, ignoreOld = false): readonly SerfEffect[] {
    const state = { ...new Harness().core.localState(), ...fields };
    return this.step({ kind: "merge", state, ignoreOld });
  }

  /** Returns the next batch of broadcasts. */
  reported(): readonly SerfMessage[] {
    return this.core.broadcasts(10_000).map((message) => decodeSerfMessage(message.subarray(1)));
  }

  status(name: string): string | undefined {
    return this.core.member(name)?.status;
  }
}
