import { spawn } from "node:child_process";
import { request } from "node:http";
import { moveToHelperCgroup } from "./limited-groups.ts";
import { RELIEVE_MS } from "./limits.ts";

/** It closes its socket before it says so: whoever asked may listen there next. */
const RELIEVE = "/StandIn.Relieve";
const ANSWER = `
const [path, answers, otherwise] = process.argv.slice(1);
process.title = "kvorum: answers at " + path + " while the agent is away";
const known = JSON.parse(answers);
const server = require("node:http").createServer((request, response) => {
  request.resume();
  if (request.url === "${RELIEVE}") server.close();
  response.end(known[request.url] ?? otherwise);
});
server.on("error", () => process.exit(1)).listen({ path });`;

export interface StandInOptions {
  /** Of a unix socket at which nobody listens. */
  readonly path: string;
  /** Bodies by path; `otherwise` for all others. */
  readonly answers: Readonly<Record<string, string>>;
  readonly otherwise: string;
}

/** Leaves a small process behind that answers HTTP requests when this one has ended, until it is relieved. */
export function leaveStandIn({ path, answers, otherwise }: StandInOptions): void {
  const child = spawn(process.execPath, ["-e", ANSWER, path, JSON.stringify(answers), otherwise], { detached: true, stdio: "ignore", cwd: "/", env: {} });
  child.once("error", () => undefined); // whoever asks finds nobody then
  child.unref();
  if (child.pid !== undefined) void moveToHelperCgroup(child.pid);
}

/** Ends the stand-in at a socket, if there is one. Others who listen there are left alone. */
export function relieveStandIn(path: string): Promise<void> {
  return new Promise((resolve) => {
    const sent = request({ socketPath: path, method: "POST", path: RELIEVE, agent: false, timeout: RELIEVE_MS });
    sent.once("response", (response) => response.resume().once("close", resolve));
    sent.once("timeout", () => sent.destroy());
    sent.once("error", () => resolve());
    sent.end();
  });
}
