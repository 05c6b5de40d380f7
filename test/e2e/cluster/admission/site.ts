import { randomBytes } from "node:crypto";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { freeLoopback } from "../../../support/addresses.ts";
import { Machine } from "../../../support/machine.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { untilSucceeds } from "../../../support/until.ts";

const ROOT_TOKEN = "00000000-0000-4000-8000-0000000000aa";
export const DENYING_ACLS = {
  acl: { enabled: true, default_policy: "deny", tokens: { master: ROOT_TOKEN, agent: ROOT_TOKEN } },
};
export const SOLE_SERVER = { server: true, bootstrap: true, performance: { raft_multiplier: 1 } };

export const generateKey = (): string => randomBytes(32).toString("base64");

/** Returns a directory, and a function that adds a stopped machine. The test's end removes both. */
export async function createSite(t: TestContext) {
  const directory = createTempDirectory("admission");
  chmodSync(directory, 0o755);
  const network = await freeLoopback();
  const machines: Machine[] = [];
  t.after(async () => {
    await Promise.all(machines.map((machine) => machine.kill()));
    removeDirectory(directory);
  });
  const add = (settings: object = {}, address = `${network}.${machines.length + 1}`): Machine => {
    const name = `m${machines.length + 1}`;
    const machine = new Machine({ name, address, directory: join(directory, name) });
    Object.assign(machine.settings, settings);
    if ("acl" in settings) machine.token = ROOT_TOKEN;
    machines.push(machine);
    return machine;
  };
  return { directory, add };
}

/** Starts a machine, and waits until its cluster accepts a write. */
export async function startAndWrite(machine: Machine): Promise<void> {
  await machine.start();
  await untilSucceeds("a write succeeds", () =>
    machine.run(["kv", "put", "started", machine.name]),
  );
}
