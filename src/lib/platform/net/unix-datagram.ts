import { KvorumError } from "../../util/errors.ts";
import { SOCKET_PATH_MAX_BYTES } from "../limits.ts";
import { AF_UNIX, MSG_DONTWAIT_NOSIGNAL, SOCK_DGRAM, SOCK_NONBLOCK_CLOEXEC } from "../linux.ts";
import { loadSystemCalls } from "../system-calls.ts";

/** Sends datagrams to a Unix socket, which Node itself cannot do. */
export interface UnixDatagramSocket extends Disposable {
  /** Never blocks. Returns the reason if the datagram was not accepted, and undefined otherwise. */
  send(datagram: Uint8Array): string | undefined;
}

/**
 * Opens a socket for sending datagrams to `path`, which need not exist yet. Rejects with code
 * `unavailable` if the path is too long or the system does not support Unix datagram sockets.
 */
export async function openUnixDatagramSocket(path: string): Promise<UnixDatagramSocket> {
  if (Buffer.byteLength(path) > SOCKET_PATH_MAX_BYTES) {
    throw new KvorumError(
      "unavailable",
      `the socket path is longer than ${SOCKET_PATH_MAX_BYTES} bytes`,
    );
  }
  const calls = await loadSystemCalls();
  const fd = calls?.socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK_CLOEXEC, 0) ?? -1;
  if (calls === undefined || fd < 0)
    throw new KvorumError(
      "unavailable",
      "unix datagram sockets need Linux and the npm package koffi",
    );
  // An abstract name starts with a NUL byte and, unlike a path, has no terminator.
  const address = Buffer.concat([
    Buffer.from([AF_UNIX, 0]),
    Buffer.from(path.startsWith("\0") ? path : `${path}\0`),
  ]);
  return {
    send: (datagram) =>
      calls.sendto(fd, datagram, datagram.length, MSG_DONTWAIT_NOSIGNAL, address, address.length) <
      0
        ? calls.lastError()
        : undefined,
    [Symbol.dispose]: () => void calls.close(fd),
  };
}
