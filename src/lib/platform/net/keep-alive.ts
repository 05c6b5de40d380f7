import type { Socket } from "node:net";
import { getSocketFd } from "../internals/socket.ts";
import {
  IPPROTO_TCP,
  SO_KEEPALIVE,
  SOL_SOCKET,
  TCP_KEEPCNT,
  TCP_KEEPIDLE,
  TCP_KEEPINTVL,
} from "../linux.ts";
import { loadSystemCalls, type SystemCalls } from "../system-calls.ts";

/** Idle time before the first TCP keepalive probe, and the interval between probes. Same as Go. */
const TCP_KEEPALIVE_INTERVAL_MS = 15_000;
/**
 * Unanswered probes before a connection is dropped. This allows five minutes for the network to
 * recover.
 */
const KEEPALIVE_PROBES = 20;
/**
 * Idle time before the first probe when only Node's keepalive setting is available. Node then sends
 * ten probes, one second apart.
 */
const KEEPALIVE_FALLBACK_IDLE_MS = 290_000;

let calls: SystemCalls | undefined;
let isLoadStarted = false;

/**
 * Enables TCP keepalive with a five-minute timeout, as Go servers do, so that connections survive
 * the restart of a network switch. If native system calls are unavailable, uses Node's built-in
 * keepalive. That implementation drops the connection 10 seconds after the first unanswered probe,
 * so it is given a longer idle time.
 */
export function enableTcpKeepAlive(socket: Socket): void {
  if (!isLoadStarted) {
    isLoadStarted = true;
    void loadSystemCalls().then((found) => {
      calls = found;
    });
  }
  const fd = calls === undefined ? undefined : getSocketFd(socket);
  if (calls === undefined || fd === undefined) {
    socket.setKeepAlive(true, KEEPALIVE_FALLBACK_IDLE_MS);
    return;
  }
  const seconds = TCP_KEEPALIVE_INTERVAL_MS / 1000;
  calls.setSocketOption(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  calls.setSocketOption(fd, IPPROTO_TCP, TCP_KEEPIDLE, seconds);
  calls.setSocketOption(fd, IPPROTO_TCP, TCP_KEEPINTVL, seconds);
  calls.setSocketOption(fd, IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_PROBES);
}
