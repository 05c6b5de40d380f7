import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { AgentAccess, type AgentAccessOptions } from "../../../../src/daemon/roles/access/agent-access.ts";
import { OwnTokens } from "../../../../src/daemon/roles/access/tokens.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { Backend } from "../../../../src/model/index.ts";
import { HandClock } from "../../../support/hand-clock.ts";
import { createServerConfig } from "../../server/cluster.ts";

/** A client agent whose servers answer as `servers` does. */
function agent(servers: (token: string) => string | Promise<string>, enableHostPolicy = false) {
  const clock = new HandClock();
  const call = async (_: string, { options }: { readonly options: { readonly token: string } }) => {
    const rules = await servers(options.token);
    return { value: { accessorId: `of ${options.token}`, isManagement: false, rules: [rules], services: [], nodes: [], expiresAt: undefined } };
  };
  const config = { ...createServerConfig(1).access, enabled: true, defaultPolicy: "deny", tokenTtlMs: 30_000, enableHostPolicy } as const;
  const tokens = new OwnTokens({ ...config.tokens, agent: "own" });
  const parts = { config, tokens, clock, backend: { call } as unknown as Backend, datacenter: "dc1", nodeName: "n1", isServer: false };
  return { clock, access: new AgentAccess(parts as unknown as AgentAccessOptions) };
}

const denied = (token: string) => ({ code: "permission-denied", detail: `host: write, token ${token}` });

describe("programs on the host of an agent", () => {
  it("are for the agent's own token as its policies say, also while no server answers", async () => {
    let servers: () => string | Promise<string> = () => 'host = "deny"';
    const { access, clock } = agent(() => servers());
    await assert.rejects(access.checkHost("", "write"), denied("of own"));

    servers = () => new Promise(() => undefined);
    clock.turn(60_000);
    const asked = assert.rejects(access.checkHost("", "write"), denied("of own"));
    clock.turn(62_000);
    await asked;
  });

  it("stay there without a word of the servers, unless they need a rule; another token needs that word in any case", async () => {
    const silent = (): never => {
      throw new KvorumError("unavailable", "No known Consul servers");
    };
    await agent(silent).access.checkHost("", "write");
    await assert.rejects(agent(silent, true).access.checkHost("", "write"), denied("anonymous"));
    await assert.rejects(agent(silent).access.checkHost("shown", "write"), denied("anonymous"));
  });

  it("stay there when the cluster has forgotten the agent", async () => {
    const forgotten = (): never => {
      throw new KvorumError("permission-denied", "ACL not found");
    };
    await agent(forgotten).access.checkHost("", "write");
    await assert.rejects(agent(forgotten).access.checkHost("shown", "write"), { message: "ACL not found" });
  });
});
