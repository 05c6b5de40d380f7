import assert from "node:assert/strict";
import { chmodSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { OrdinaryUser } from "../../support/ordinary-user.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, Daemon, missingForEngine } from "./daemon.ts";

describe("an agent without root that can use a Docker engine", { timeout: 300_000 }, () => {
  it("provides secrets and configs to a container with the configured owner and mode", async (t) => {
    const missing = missingForEngine();
    if (missing !== undefined)
      return cannotRun(t, `${missing} (secrets of containers without root)`);
    const directory = createTempDirectory("rootless");
    t.after(() => removeDirectory(directory));
    using network = new Network(1);
    const [host] = network.hosts;
    assert(host !== undefined);
    await using daemon = new Daemon({ name: "engine", ...host, directory: join(directory, "d") });
    await daemon.start();
    await buildBusyboxArchive(join(directory, "busybox.tar"));
    await daemon.docker("import", join(directory, "busybox.tar"), "busybox:latest");
    // This has the same effect as adding the user to the docker group.
    const socket = daemon.host.slice("unix://".length);
    chmodSync(socket, 0o666);
    for (let path = dirname(socket); path.startsWith(directory); path = dirname(path))
      chmodSync(path, 0o711);

    await using user = new OrdinaryUser();
    await user.start(`-engine=${daemon.host}`);
    await user.run(
      "printf hunter2 | kvorum secret create password -; printf blue | kvorum config create color -",
    );
    const files = "/run/secrets/password /color";
    const options =
      "--user 999 --read-only --stop-grace-period 0s --secret source=password,uid=999,gid=998,mode=0400 --config color";
    await user.run(
      `kvorum service create -d --name reader ${options} busybox sh -c 'echo $(cat ${files}) $(stat -c %u:%g:%a ${files}); sleep 1000'`,
    );
    const output = await until(
      "the container has logged a line",
      async () => (await user.run("kvorum service logs --raw reader")) || undefined,
      120_000,
    );
    assert.equal(output, "hunter2blue 999:998:400 0:0:444\n");
    assert.equal((await daemon.docker("ps", "-aq")).split("\n").length, 1);
  });
});
