import type { Socket } from "node:net";
import type { LinkQuality } from "../interfaces.ts";
import { getSocketFd } from "../internals/socket.ts";
import { IPPROTO_TCP, TCP_INFO } from "../linux.ts";
import { loadSystemCalls, type SystemCalls } from "../system-calls.ts";

/** The offsets of 32-bit fields in Linux's `struct tcp_info`. */
const FIELDS = { roundTripMicros: 68, resent: 100, sent: 156, resentNeedlessly: 216 } as const;
const TCP_INFO_BYTES = 220;
/** A result covers one to two such periods, if measurements are frequent. */
const PERIOD_MS = 20_000;

/** Reads the kernel's counters of a TCP connection, which tell a bad network from a slow peer. */
export class LinkMeter {
  #calls: SystemCalls | undefined;
  #older = { at: 0, sent: 0, lost: 0 };
  #newer = this.#older;

  constructor() {
    void loadSystemCalls().then((calls) => {
      this.#calls = calls;
    });
  }

  /** Returns `undefined` if the system has no such counters. */
  measure(socket: Socket, now: number): LinkQuality | undefined {
    const fd = getSocketFd(socket);
    const info = Buffer.alloc(TCP_INFO_BYTES);
    const length = Buffer.of(TCP_INFO_BYTES, 0, 0, 0);
    if (fd === undefined || this.#calls?.getsockopt(fd, IPPROTO_TCP, TCP_INFO, info, length) !== 0)
      return undefined;
    const sent = info.readUInt32LE(FIELDS.sent);
    const lost = info.readUInt32LE(FIELDS.resent) - info.readUInt32LE(FIELDS.resentNeedlessly);
    if (now - this.#newer.at >= PERIOD_MS) {
      this.#older = this.#newer;
      this.#newer = { at: now, sent, lost };
    }
    return {
      roundTripMs: Math.round(info.readUInt32LE(FIELDS.roundTripMicros) / 1_000),
      sentPackets: (sent - this.#older.sent) >>> 0,
      lostPackets: Math.max(0, lost - this.#older.lost),
    };
  }
}
