import assert from "node:assert/strict";
import { after, before, it } from "node:test";
import { createDescribe } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { untilSucceeds } from "../../support/until.ts";
import { Lab } from "../guides/lab.ts";
import type { Machine } from "../guides/machine.ts";

const MISSING = findMissingNetworkRequirement();
const describe = createDescribe(MISSING === undefined, MISSING ?? "");

describe("maintenance from another agent", { timeout: 600_000 }, () => {
  let lab: Lab;
  let server: Machine;
  let client: Machine;

  /** Runs a command on the server, and returns its output whatever its exit code. */
  const show = (command: string): Promise<string> => server.run(`kvorum ${command} || true`);
  const waitFor = (command: string, pattern: RegExp): Promise<unknown> =>
    untilSucceeds(command, async () => assert.match(await show(command), pattern));

  /** Waits until Consul's clients find exactly these instances of a service. */
  async function waitForPassing(service: string, ids: readonly string[]): Promise<void> {
    await untilSucceeds(`${service} has the instances ${ids}`, async () => {
      const path = `/v1/health/service/${service}?passing`;
      const { body } = await server.request("GET", path, { token: lab.token });
      const found: { Service: { ID: string } }[] = JSON.parse(body);
      assert.deepEqual(found.map(({ Service }) => Service.ID).sort(), ids);
    });
  }

  before(async () => {
    lab = new Lab(2);
    [server, client] = [lab.machine("node-1"), lab.machine("node-2")];
    await lab.boot();
    await Promise.all(lab.machines.map((machine) => machine.startAgent()));
    const output = await server.run("sudo kvorum init");
    const workerToken = output.match(/SWMTKN-1-\S+/g)?.[1];
    await client.run(`sudo kvorum swarm join --token ${workerToken} 10.0.0.1:2377`);
    await lab.exportToken(/KVORUM_HTTP_TOKEN=(\S+)/.exec(output)?.[1] ?? assert.fail(output));
    for (const id of ["web-1", "web-2"])
      await client.run(`kvorum services register -name web -id ${id} -port 80`);
    await waitForPassing("web", ["web-1", "web-2"]);
  });
  after(() => lab[Symbol.asyncDispose]());

  it("drains an instance, shows it as planned, and ends on the instance's own agent", async () => {
    const enable = "maint -enable -node=node-2 -service=web-1";
    assert.match(await show(`${enable} -reason="new disk"`), /now enabled for "web-1" on "node-2"/);
    assert.match(await show(`${enable} -reason=other`), /already enabled.*keeps its reason/);
    await waitForPassing("web", ["web-2"]);
    await waitFor("maint -all", /^Node +Service ID +Reason\nnode-2 +web-1 +new disk\n$/);
    assert.match(await client.run("kvorum maint"), /ID: +web-1\n +Reason: new disk/);
    await waitFor(
      "status",
      /warning +web: Planned maintenance \(on node-2, 1 of 2 ready\).*\n +new disk\n.*\n +kvorum maint -disable -node=node-2 -service=web-1/,
    );

    await client.run("kvorum maint -disable -service=web-1");
    await waitForPassing("web", ["web-1", "web-2"]);
    assert.match(
      await show("events -service=web"),
      /web \(web-1\) on node-2: maintenance began: new disk\n.*web \(web-1\) on node-2: maintenance ended\n$/,
    );
    await waitFor("status", /^OK/);
  });

  it("starts and ends while the agent is down, and survives its restart", async () => {
    await client.stopAgent("SIGKILL");
    await server.run("kvorum maint -enable -node=node-2 -reason=kernel");
    assert.match(await show("maint -node=node-2"), /\(whole node\) +kernel \(In effect.* has not/);
    await waitFor("status", /node-2: Planned maintenance.*\n +kernel\n/);
    await client.startAgent();
    await waitFor("maint -node=node-2", /\(whole node\) +kernel\n$/);
    await client.run("sudo systemctl restart kvorum");
    assert.match(await client.run("kvorum maint"), /Name: +node-2\n +Reason: kernel/);
    await waitForPassing("web", []);

    await client.stopAgent("SIGKILL");
    await server.run("kvorum maint -disable -node=node-2");
    await client.startAgent();
    await untilSucceeds("the agent has ended it too", async () =>
      assert.equal(await client.run("kvorum maint"), ""),
    );
    await waitForPassing("web", ["web-1", "web-2"]);
    assert.match(
      await show("events -node=node-2"),
      /node-2: maintenance began: kernel\n.*node-2: maintenance ended/s,
    );
  });

  it("drains an external service", async () => {
    const entry = JSON.stringify({ Node: "rds", Address: "10.0.0.9", Service: { Service: "db" } });
    await server.run(`curl -fsS -X PUT -H "X-Consul-Token: $KVORUM_HTTP_TOKEN" -d '${entry}' \\
      127.0.0.1:8500/v1/catalog/register`);
    await waitForPassing("db", ["db"]);
    await client.run("kvorum maint -enable -node=rds -service=db -reason=$'failover\\e[2J'");
    await waitForPassing("db", []);
    const listing = await show("maint -all");
    assert.match(listing, /rds +db +failover/);
    assert.ok(!listing.includes("\u001b"));
    await client.run("kvorum maint -disable -node=rds -service=db");
    await waitForPassing("db", ["db"]);
  });

  it("needs write access to the service or the node, and refuses unknown names", async () => {
    await server.run("kvorum acl token create -service-identity web -token-sink-file web.token");
    const asWeb = "maint -token-file=web.token -enable";
    for (const target of ["-node=node-2", "-node=rds -service=db"])
      assert.match(await show(`${asWeb} ${target}`), /Permission denied/);
    assert.match(await show("maint -node=node-9"), /no node "node-9"/);
    assert.match(await show("maint -enable -node=node-9"), /no node "node-9"/);
    assert.match(await show("maint -enable -node=node-2 -service=web"), /no instance with the ID/);
    assert.equal(await show("maint -all"), "");
    assert.match(await show(`${asWeb} -node=node-2 -service=web-2`), /now enabled/);
    await waitForPassing("web", ["web-1"]);
  });
});
