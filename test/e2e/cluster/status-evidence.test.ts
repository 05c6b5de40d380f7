import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { after, before, describe, it } from "node:test";
import { until } from "../../support/until.ts";
import { RemedySite, waitForStatus, waitForVoters } from "./remedy-site.ts";

const MAX_CONNECTIONS = 200;
const site = await RemedySite.create();

describe("faults that a single look at a server misses", { timeout: 400_000 }, () => {
  const [observer, faulty, third] = site.machines;
  before(() => site.form(3));
  after(() => site[Symbol.asyncDispose]());

  it("include a client that is locked out by the default connection limit", async (t) => {
    const open = () =>
      connect({ host: faulty.address, port: 8500, localAddress: third.address }).on(
        "error",
        () => {},
      );
    const held = Array.from({ length: MAX_CONNECTIONS }, open);
    t.after(() => held.map((socket) => socket.destroy()));
    for (const socket of held)
      socket.write("GET /v1/kv/a?index=99999999999999 HTTP/1.1\r\nHost: localhost\r\n\r\n");
    const cause = `${third.address} exceeds limits.http_max_conns_per_client`;
    await until("the status names the client and the setting", async () => {
      await once(open().end().resume(), "close");
      const { out } = await observer.try(["status"]);
      assert.match(out, new RegExp(`s2: API requests fail.*${cause}`, "s"));
      return true;
    });
  });

  it("include a crash loop, until the server has stopped cleanly", async () => {
    const countRecorded = () =>
      readFileSync(`${faulty.dataDir}/raft/running`, "utf8").match(/\d+/g)?.length ?? 0;
    for (let crashes = 0; crashes < 3; crashes++) {
      await until("the run is recorded", () => countRecorded() === crashes);
      await faulty.kill();
      await faulty.start();
      if (crashes === 0) await waitForStatus(observer, /^OK.*s2: Restarts after a crash.*: 1/s);
    }
    await waitForStatus(observer, /warning +s2: Server unhealthy.*\n +Restarts after a crash.*: 3/);
    await faulty.stop();
    assert.doesNotMatch((await observer.try(["status"])).out, /tolerates 1/);
    await faulty.start();
    await waitForVoters(observer, 3);
    await waitForStatus(observer, /^OK(?!.*Notes)/s);
  });

  it("include the voters that a recovery has dropped, until they return", async () => {
    const recover = (flag: string) =>
      observer.run(["recover", `-data-dir=${observer.dataDir}`, flag, "-yes"]);
    await Promise.all([faulty.kill(), third.kill()]);
    await until("the recovery succeeds", () => recover("-force"));
    for (const { name } of [faulty, third])
      await waitForStatus(observer, new RegExp(`${name}: Redundancy lost.*1 of its 3 voters`, "s"));
    await Promise.all([faulty.start(), third.start()]);
    await until("the others give way", () => recover("-keep=s1"));
    await waitForStatus(observer, /^OK.*3 voters/s);
  });
});
