import type { Socket } from "node:net";
import { KEEPALIVE_AFTER_MS, KEEPALIVE_ALONE_MS, KEEPALIVE_PROBES } from "./limits.ts";
import { IPPROTO_TCP, SO_KEEPALIVE, SOL_SOCKET, TCP_KEEPCNT, TCP_KEEPIDLE, TCP_KEEPINTVL } from "./linux.ts";
import { getSocketFd } from "./socket-fd.ts";
import { type SystemCalls, systemCalls } from "./system-calls.ts";

let calls: SystemCalls | undefined;
let asked = false;

/**
 * Has the system ask now and then whether the other end of an idle connection is still there, and give it up after five minutes without an answer, as Go's servers
 * do: a switch that restarts must not cost anybody a connection. Node's own setting gives up ten seconds after the first question, so without system calls
 * that one is asked late.
 */
export function keepAlive(socket: Socket): void {
  if (!asked) {
    asked = true;
    void systemCalls().then((found) => {
      calls = found;
    });
  }
  const fd = calls === undefined ? undefined : getSocketFd(socket);
  if (calls === undefined || fd === undefined) {
    socket.setKeepAlive(true, KEEPALIVE_ALONE_MS);
    return;
  }
  const seconds = KEEPALIVE_AFTER_MS / 1000;
  set(calls, fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  set(calls, fd, IPPROTO_TCP, TCP_KEEPIDLE, seconds);
  set(calls, fd, IPPROTO_TCP, TCP_KEEPINTVL, seconds);
  set(calls, fd, IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_PROBES);
}

const VALUE = Buffer.alloc(4);

function set({ setsockopt }: SystemCalls, fd: number, level: number, name: number, value: number): void {
  VALUE.writeInt32LE(value);
  setsockopt(fd, level, name, VALUE, VALUE.length);
}
