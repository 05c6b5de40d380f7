import { spawn } from "node:child_process";
import { request } from "node:http";
import { moveToHelperCgroup } from "../process/cgroups.ts";

/**
 * How long to wait for a standby server to release its Unix socket. A timeout is needed because the
 * socket may belong to an unrelated process that never responds.
 */
const SOCKET_HANDOVER_TIMEOUT_MS = 5_000;
/**
 * The HTTP path that stops the standby server. The server closes its listening socket before it
 * responds, so the caller can bind that socket immediately.
 */
const STOP_PATH = "/StandIn.Relieve";
const SERVER_SCRIPT = `
const [path, answers, otherwise] = process.argv.slice(1);
process.title = "kvorum: standby server for " + path;
const known = JSON.parse(answers);
const server = require("node:http").createServer((request, response) => {
  request.resume();
  if (request.url === "${STOP_PATH}") server.close();
  response.end(known[request.url] ?? otherwise);
});
server.on("error", () => process.exit(1)).listen({ path });`;

export interface StandbyServerOptions {
  /** Path of a Unix socket that is not in use. */
  readonly path: string;
  /** Response bodies by request path. All other paths return `fallback`. */
  readonly responses: Readonly<Record<string, string>>;
  readonly fallback: string;
}

/**
 * Starts a small detached process that serves fixed HTTP responses after this process exits, until
 * `stopStandbyServer` is called.
 */
export function startStandbyServer({ path, responses, fallback }: StandbyServerOptions): void {
  const child = spawn(
    process.execPath,
    ["-e", SERVER_SCRIPT, path, JSON.stringify(responses), fallback],
    { detached: true, stdio: "ignore", cwd: "/", env: {} },
  );
  child.once("error", () => undefined); // If the spawn fails, clients get a connection error.
  child.unref();
  if (child.pid !== undefined) void moveToHelperCgroup(child.pid);
}

/** Stops the standby server on a socket, if there is one. Other listeners are unaffected. */
export function stopStandbyServer(path: string): Promise<void> {
  return new Promise((resolve) => {
    const sent = request({
      socketPath: path,
      method: "POST",
      path: STOP_PATH,
      agent: false,
      timeout: SOCKET_HANDOVER_TIMEOUT_MS,
    });
    sent.once("response", (response) => response.resume().once("close", resolve));
    sent.once("timeout", () => sent.destroy());
    sent.once("error", () => resolve());
    sent.end();
  });
}
