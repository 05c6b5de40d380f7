import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { readProjectFile } from "../../architecture/files.ts";
import { OrdinaryUser } from "../../support/ordinary-user.ts";
import { isAlive } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

describe("an agent without root", { timeout: 300_000 }, () => {
  const user = new OrdinaryUser();
  before(() => user.start("-engine=none"));
  after(() => user[Symbol.asyncDispose]());

  const waitForLogLines = (service: string, count: number): Promise<readonly string[]> =>
    until(`${service} has logged ${count} lines`, async () => {
      const lines = (await user.run(`kvorum service logs --raw ${service}`))
        .split("\n")
        .slice(0, -1);
      return lines.length === count && lines;
    });

  it("runs the commands at the top of the README", async () => {
    const commands = readProjectFile("README.md")
      .split("\n")
      .map((line) => line.replace(/^\$ /, ""))
      .filter((line) => /^(curl|bin\/kvorum) /.test(line));
    assert(commands.some((line) => line.includes("service create")));
    const output = await user.run(commands.join("\n").replaceAll("127.0.0.1", user.address));
    assert.match(output, /hello/);
    assert.match(await user.run("kvorum service ls"), / 1\/1 /);
  });

  it("provides secrets and configs to a process task", async () => {
    await user.run(
      "printf hunter2 | kvorum secret create password -; printf blue | kvorum config create color -",
    );
    const script =
      "echo $(cat $SECRETS_DIR/password) $(cat $CONFIGS_DIR/color) $(id -u); exec sleep 1000";
    await user.run(
      `kvorum service create -d --name reader --secret source=password,mode=0400 --config color process sh -c '${script}'`,
    );
    assert.deepEqual(await waitForLogLines("reader", 1), [`hunter2 blue ${user.uid}`]);
  });

  it("keeps a task pending and reports why if it requires resource limits or a different user", async () => {
    await user.run("kvorum service create -d --name limited --limit-memory 16M process sleep 1000");
    await user.run("kvorum service create -d --name other --user 12345 process sleep 1000");
    const shows = async (service: string, reason: RegExp): Promise<boolean> =>
      reason.test(await user.run(`kvorum service ps --no-trunc ${service}`));
    await until("the limit is reported", () => shows("limited", /Pending.*cannot use cgroups/));
    await until("the user is reported", () =>
      shows("other", /Pending.*only an agent that runs as root/),
    );
  });

  it("kills a daemonized child that started a new session and cleared its environment", async () => {
    await user.run(
      `kvorum service create -d --name daemon process sh -c '(setsid env -i sh -c "echo \\$\\$; exec sleep 1000" &); sleep 1000'`,
    );
    const pid = Number((await waitForLogLines("daemon", 1))[0]);
    assert(isAlive(pid));
    await user.run("kvorum service rm daemon");
    await until("the daemon has exited", () => !isAlive(pid));
  });
});
