import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { OLDEST_PEER_BUILD, oldProgram } from "../../support/old-builds.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

const SPEC = {
  Name: "web",
  TaskTemplate: { ContainerSpec: { Image: "idle:1" } },
  Mode: { Replicated: { Replicas: 0 } },
};

describe("Docker requests during a rolling upgrade", { timeout: 300_000 }, () => {
  for (const upgraded of ["agent", "leader"])
    it(`create, update and remove a service when only the ${upgraded} is upgraded`, async (t) => {
      const old = await oldProgram(t, OLDEST_PEER_BUILD);
      if (old === undefined) return;
      const directory = createTempDirectory("front-end");
      const subnet = await freeLoopback();
      const start = (name: string, address: string, ...args: readonly string[]) =>
        new RunningProgram({
          command: name === upgraded ? PROGRAM : old,
          args: [
            ...["agent", `-node=${name}`, `-data-dir=${directory}/${name}`, "-engine=none"],
            ...[`-bind=${address}`, `-client=${address}`, ...args],
          ],
          logFile: join(directory, `${name}.log`),
        });
      const programs = [
        start("leader", `${subnet}.1`, "-server", "-bootstrap"),
        start("agent", `${subnet}.2`, `-retry-join=${subnet}.1`, "-retry-interval=1s"),
      ];
      t.after(async () => {
        await Promise.all(programs.map((program) => program.terminate()));
        removeDirectory(directory);
      });
      const send = (method: string, path: string, body?: object) =>
        fetch(`http://${subnet}.2:8500/v1/engine/services${path}`, {
          method,
          ...(body && { body: JSON.stringify(body) }),
        });
      await until("the agent lists services", async () => (await send("GET", "")).ok);

      assert.equal((await send("POST", "/create", SPEC)).status, 201);
      assert.equal((await send("POST", "/create", SPEC)).status, 409);
      const { Version } = (await (await send("GET", "/web")).json()) as {
        Version: { Index: number };
      };
      const edited = { ...SPEC, Labels: { edited: "yes" } };
      assert.equal(
        (await send("POST", `/web/update?version=${Version.Index}`, edited)).status,
        200,
      );
      assert.match(await (await send("GET", "/web")).text(), /"edited":"yes"/);
      assert.equal((await send("DELETE", "/web")).status, 200);
      assert.equal((await send("DELETE", "/web")).status, 404);
    });
});
