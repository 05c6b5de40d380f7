import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, Daemon, missingForEngine } from "./daemon.ts";

const missing = missingForEngine();

interface CheckResult {
  readonly Status: string;
  readonly Output: string;
}

/** A check that runs a command in a container every second. */
function check(
  id: string,
  container: string,
  command: readonly string[],
  more: object = {},
): object {
  return {
    ID: id,
    Name: id,
    DockerContainerID: container,
    Args: command,
    Interval: "1s",
    Timeout: "10s",
    Status: "critical",
    ...more,
  };
}

describe("Docker checks against a real daemon", { timeout: 120_000 }, () => {
  it("map exit codes to statuses, capture output and turn critical when the container is missing", async (t: TestContext) => {
    if (missing !== undefined) {
      cannotRun(t, `${missing} (Docker checks)`);
      return;
    }
    const directory = createTempDirectory("d");
    using network = new Network(1);
    const [place] = network.hosts;
    assert(place !== undefined);
    const agentDirectory = join(directory, "agent");
    mkdirSync(agentDirectory);
    const socket = join(directory, "h1", "s");
    const agent = new ServerProcess({
      program: PROGRAM,
      name: "a1",
      directory: agentDirectory,
      config: {
        bootstrap_expect: 1,
        performance: { raft_multiplier: 1 },
        enable_script_checks: true,
        http_config: { allow_admin_from: ["198.18.0.0/15"] },
      },
      env: { DOCKER_HOST: `unix://${socket}` },
      ...place,
    });
    await using daemon = new Daemon({
      ...place,
      name: "h1",
      directory: join(directory, "h1"),
    });
    try {
      agent.start();
      await until("the agent accepts writes", () => agent.api.put("ready", "yes"));
      await daemon.start();
      const image = join(directory, "busybox.tar");
      await buildBusyboxArchive(image);
      await daemon.docker("import", "-c", 'CMD ["sh"]', image, "busybox:latest");
      await daemon.docker(
        "run",
        "-d",
        "--name",
        "box",
        "--net",
        "none",
        "busybox",
        "sleep",
        "3600",
      );

      const getResult = async (id: string): Promise<CheckResult> => {
        const all = (await agent.api.json("GET", "/v1/agent/checks")) as Readonly<
          Record<string, CheckResult>
        >;
        const found = all[id];
        assert(found !== undefined && found.Output !== "", `${id} has run`);
        return found;
      };
      const register = async (definition: object): Promise<void> => {
        const { status, body } = await agent.api.request("PUT", "/v1/agent/check/register", {
          body: JSON.stringify(definition),
        });
        assert.equal(status, 200, body.toString());
      };
      await register(check("well", "box", ["sh", "-c", "hostname; sleep 0"]));
      await register(check("warned", "box", ["sh", "-c", "sleep 0; hostname; exit 1"]));
      await register(check("ill", "box", ["hostname; exit 7"], { Shell: "/bin/sh" }));
      await register(check("nowhere", "nobody", ["hostname"]));
      await register(
        check("long", "box", ["sh", "-c", "for i in 1 2 3 4 5 6 7 8 9; do hostname; done"], {
          OutputMaxSize: 20,
        }),
      );

      const passing = await until("the check is passing", async () =>
        (await getResult("well")).Status === "passing" ? getResult("well") : undefined,
      );
      assert.match(passing.Output, /^[0-9a-f]{12}\n$/, "the output is the container's hostname");
      const warned = await until("the check is warning", async () =>
        (await getResult("warned")).Status === "warning" ? getResult("warned") : undefined,
      );
      assert.equal(warned.Output, passing.Output);
      assert.deepEqual(await until("the failing check has run", () => getResult("ill")), {
        ...(await getResult("ill")),
        Status: "critical",
        Output: passing.Output,
      });
      const nowhere = await until("the check of a missing container has run", () =>
        getResult("nowhere"),
      );
      assert.equal(nowhere.Status, "critical");
      assert.match(
        nowhere.Output,
        /create exec failed for container nobody: .*404.*No such container: nobody/,
      );
      const long = await until("the check with long output has run", () => getResult("long"));
      assert.match(long.Output, /^Captured 20 of 117 bytes\n\.\.\.\n[0-9a-f]{6}\n[0-9a-f]{12}\n$/);

      await daemon.docker("rm", "-f", "box");
      const gone = await until("the check detects the removed container", async () =>
        (await getResult("well")).Output.includes("No such container: box")
          ? getResult("well")
          : undefined,
      );
      assert.equal(gone.Status, "critical");
    } finally {
      await agent.kill();
      removeDirectory(directory);
    }
  });
});
