import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { untilSucceeds } from "../../support/until.ts";
import { agent, json, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum } from "./support.ts";

const run = (line: string) =>
  kvorum(line.split(" "), {
    env: { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: ROOT },
  });
const print = async (line: string): Promise<string> => (await run(line)).out;

describe("maint -node [slow]", () => {
  useAclAgent();
  before(() =>
    json("PUT catalog/register", { Node: "rds", Address: "192.0.2.1", Service: { Service: "db" } }),
  );

  it("shows each maintenance as planned, with its reason and its end", async () => {
    for (const reason of ["first", "second"]) {
      const enable = "maint -enable -node=rds -service=db";
      assert.match(await print(`${enable} -reason=${reason}`), /is now enabled for "db" on "rds"/);
      assert.match(await print(enable), /was already enabled.*keeps its reason/);
      for (const list of ["maint -all", "maint -node=rds"])
        assert.match(
          await print(list),
          new RegExp(`^Node +Service ID +Reason\nrds +db +${reason}\n$`),
        );
      await untilSucceeds("status shows it", async () =>
        assert.match(
          await print("status"),
          /warning +db: Planned maintenance \(on rds, 0 of 1 ready\).*\n.*\n.*\n +kvorum maint -disable -node=rds -service=db\n/,
        ),
      );
      await print("maint -disable -node=rds -service=db");
    }
    assert.equal(await print("maint -all"), "");
    assert.deepEqual((await print("events -service=db")).match(/maintenance .*/g), [
      "maintenance began: first",
      "maintenance ended",
      "maintenance began: second",
      "maintenance ended",
    ]);
  });

  it("fails for an unknown node, an empty name, and -all with a change", async () => {
    for (const [line, message] of Object.entries({
      "maint -node=none": /no node "none"/,
      "maint -enable -node=none": /no node "none"/,
      "maint -enable -node=": /-node is empty/,
      "maint -enable -node=rds -service=": /-service is empty/,
      "maint -all -disable": /-all only lists/,
    })) {
      const { code, err } = await run(line);
      assert.equal(code, 1, line);
      assert.match(err, message);
    }
    assert.equal(await print("maint -all"), "");
  });
});
