import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { agent, json, ROOT, send, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum } from "./support.ts";

const connect = () => agent.client({ token: ROOT });
const run = (line: string, input = "", token = ROOT) =>
  kvorum(line.split(" "), {
    env: { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: token },
    input,
  });

async function print(line: string, input = "", token = ROOT): Promise<string> {
  const { code, out, err } = await run(line, input, token);
  assert.equal(code, 0, err);
  return out;
}

async function createToken(Name: string, Rules: string): Promise<string> {
  await json("PUT acl/policy", { Name, Rules });
  return (await json("PUT acl/token", { Policies: [{ Name }] })).SecretID;
}

describe("complete exports and remembered maintenance modes [slow]", () => {
  useAclAgent();

  it("fails an export that is empty or lacks hidden keys", async () => {
    await print("kv apply -yes cfg/ -", "open: 1\nsecret/a: 2");
    const rules = 'key_prefix "" { policy = "read" } key_prefix "cfg/secret/" { policy = "deny" }';
    const token = await createToken("partial", rules);
    for (const command of ["kv export", "kv export -format=yaml"]) {
      for (const [prefix, cause] of [
        ["cfg/", /cannot read all keys/],
        ["typo/", /No keys/],
      ] as const) {
        const plain = await run(`${command} ${prefix}`, "", token);
        assert.equal(plain.code, prefix === "cfg/" ? 1 : 0);
        await print(`${command} -allow-incomplete ${prefix}`, "", token);
        const { code, err } = await run(`${command} -require-complete ${prefix}`, "", token);
        assert.equal(code, 1);
        assert.match(err, cause);
      }
      assert.equal(
        await print(`${command} -require-complete cfg/`),
        await print(`${command} cfg/`),
      );
    }
    assert.equal((await run("kv export -require-complete -allow-incomplete cfg/")).code, 1);
  });

  async function leaveInMaintenance(Name: string): Promise<void> {
    using client = connect();
    await using _old = await client.register({ Name });
    await print(`maint -enable -service=${Name} -reason=drain`);
  }

  it("starts a new instance without its predecessor's maintenance mode", async () => {
    using client = connect();
    const options = { inheritMaintenance: false };
    await leaveInMaintenance("rolling");
    await using _next = await client.register({ Name: "rolling" }, options);
    assert.equal(await print("maint"), "");
    await print("maint -enable -service=rolling");
    await using _worker = await client.register({ Name: "rolling" }, options);
    assert.match(await print("maint"), /rolling/);
    await print("maint -disable -service=rolling");
  });

  it("lists and clears a remembered maintenance mode, for a token with access", async () => {
    await leaveInMaintenance("absent");
    assert.match(await print("maint"), /ID: +absent\n +Reason: drain\n +Note: .*next registration/);
    assert.deepEqual(await json("GET agent/checks"), {});
    const other = await createToken("other", 'service "other" { policy = "write" }');
    assert.deepEqual(await json("GET agent/checks?remembered", undefined, other), {});
    const disable = "PUT agent/service/maintenance/absent?enable=false";
    assert.equal((await send(disable, undefined, other)).status, 403);
    await print("maint -disable -service=absent");
    assert.equal((await send(disable)).status, 404);
    using client = connect();
    await using _next = await client.register({ Name: "absent" });
    assert.equal(await print("maint"), "");
  });
});
