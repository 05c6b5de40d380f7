import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import { type Client, loadConfig, startAgent } from "../../../../src/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { asJsonObject } from "../../../../src/lib/util/json.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { untilSucceeds } from "../../../support/until.ts";
import { kvorum } from "../../cli/support.ts";

const token = "0f0f0f0f-0000-4000-8000-000000000001";

describe("an ACL write in a secondary datacenter [slow]", () => {
  const scope = new Scope();
  let primary: Client;
  let secondary: Client;
  const addresses = new Map<string, string>();

  async function start(datacenter: string, peers: string[] = []): Promise<Client> {
    const tokens = { master: token, agent: token, replication: token };
    const acl = { enabled: true, default_policy: "deny", enable_token_replication: true, tokens };
    const settings = { datacenter, primary_datacenter: "dc1", acl, start_join_wan: peers };
    const agent = scope.use(
      await startAgent({ config: await loadConfig({ dev: true, settings }) }),
    );
    addresses.set(datacenter, agent.httpAddress);
    return agent.client({ token });
  }

  before(async () => {
    primary = await start("dc1");
    const [member] = (await primary.json("GET", "/v1/agent/members?wan=1")) as [{ Port: number }];
    secondary = await start("dc2", [`127.0.0.1:${member.Port}`]);
    await untilSucceeds("dc2 knows the token", () => secondary.json("GET", "/v1/acl/tokens"));
  });
  after(() => scope[Symbol.asyncDispose]());

  const put = async (path: string, body: object) =>
    asJsonObject(await secondary.json("PUT", `/v1/acl/${path}`, { body: JSON.stringify(body) }));

  async function countTokens(client: Client, description: string): Promise<number> {
    const all = (await client.json("GET", "/v1/acl/tokens")) as { Description: string }[];
    return all.filter(({ Description }) => Description === description).length;
  }

  it("takes effect once if the primary's response is lost", async (t) => {
    const { call } = RpcTransport.prototype;
    let attempts = 0;
    async function loseEveryOther(this: RpcTransport, ...args: Parameters<typeof call>) {
      const response = await call.apply(this, args);
      if (/^Acl\.(Write|Delete)$/.test(args[1]) && ++attempts % 2 === 1)
        throw new KvorumError("leadership-lost", "The connection broke");
      return response;
    }
    t.mock.method(RpcTransport.prototype, "call", loseEveryOther);
    const { AccessorID } = await put("token", { Description: "global" });
    await put(`token/${AccessorID}/clone`, { Description: "global" });
    assert.equal(await countTokens(primary, "global"), 2);
    await secondary.json("DELETE", `/v1/acl/token/${AccessorID}`);
    assert.deepEqual([await countTokens(primary, "global"), attempts], [1, 6]);
  });

  it("by acl apply considers the other datacenter's tokens and policies", async (t) => {
    const directory = createTempDirectory("acl");
    t.after(() => removeDirectory(directory));
    const apply = (datacenter: string, ...flags: string[]) =>
      kvorum(["acl", "apply", ...flags, directory], {
        env: { CONSUL_HTTP_ADDR: addresses.get(datacenter) ?? "", CONSUL_HTTP_TOKEN: token },
      });
    for (const name of ["kept", "pruned"])
      writeFileSync(join(directory, `${name}.hcl`), 'key "pin" { policy = "deny" }');
    for (const flag of ["-yes", "-check"]) {
      const { code, out, err } = await apply("dc2", flag);
      assert.equal(code, 0, out + err);
    }

    await put("token", { Local: true, Policies: [{ Name: "pruned" }] });
    rmSync(join(directory, "pruned.hcl"));
    assert.match((await apply("dc1", "-yes", "-prune")).err, /pruned, because 1 token has it/);

    const setReplicationToken = (Token: string) =>
      secondary.ask("PUT", "/v1/agent/token/replication", { body: JSON.stringify({ Token }) });
    await setReplicationToken(token.replace(/1$/, "2"));
    let changes = 0;
    // The query that was waiting with the previous token still delivers one change.
    await untilSucceeds("the check fails", async () => {
      await primary.json("PUT", "/v1/acl/policy", { body: `{"Name":"new-${changes++}"}` });
      assert.match((await apply("dc2", "-check")).err, /differ from those of the primary/);
    });
    await setReplicationToken(token);
  });

  it("stays there if its token is local", async () => {
    const { AccessorID } = await put("token", { Description: "local", Local: true });
    await put(`token/${AccessorID}/clone`, { Description: "local" });
    await secondary.json("DELETE", `/v1/acl/token/${AccessorID}`);
    assert.equal(await countTokens(secondary, "local"), 1);
    assert.equal(await countTokens(primary, "local"), 0);
  });
});
