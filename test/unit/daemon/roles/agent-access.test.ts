import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  AgentAclResolver,
  type AgentAclResolverOptions,
} from "../../../../src/daemon/roles/access/agent-access.ts";
import { AgentTokenStore } from "../../../../src/daemon/roles/access/tokens.ts";
import { KvorumError, UNCHECKED_TOKEN_DETAIL } from "../../../../src/lib/util/errors.ts";
import type { RpcBackend } from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { createServerConfig } from "../../server/cluster.ts";

/**
 * Creates an ACL resolver for a client agent. The `servers` callback simulates the servers by
 * returning a token's rules.
 */
function createAccess(
  servers: (token: string) => string | Promise<string>,
  enableHostPolicy = false,
  downPolicy = "extend-cache",
) {
  const clock = new ManualClock();
  const call = async (_: string, { options }: { readonly options: { readonly token: string } }) => {
    const rules = await servers(options.token);
    return {
      value: {
        accessorId: `of ${options.token}`,
        isManagement: false,
        rules: [rules],
        services: [],
        nodes: [],
        expiresAt: undefined,
      },
    };
  };
  const config = {
    ...createServerConfig(1).access,
    enabled: true,
    defaultPolicy: "deny",
    tokenTtlMs: 30_000,
    enableHostPolicy,
    downPolicy,
  } as const;
  const tokens = new AgentTokenStore({ ...config.tokens, agent: "own" });
  const parts = {
    config,
    tokens,
    clock,
    backend: { call } as unknown as RpcBackend,
    datacenter: "dc1",
    nodeName: "n1",
    isServer: false,
    isOutage: () => false,
  };
  return { clock, access: new AgentAclResolver(parts as unknown as AgentAclResolverOptions) };
}

const denied = (token: string) => ({
  code: "permission-denied",
  detail: `host: write, token ${token}`,
});

describe("AgentAclResolver.checkHost", () => {
  it("enforces the agent token's policies, even while no server responds", async () => {
    let servers: () => string | Promise<string> = () => 'host = "deny"';
    const { access, clock } = createAccess(() => servers());
    await assert.rejects(access.checkHost("", "write"), denied("of own"));

    servers = () => new Promise(() => undefined);
    clock.advanceTo(60_000);
    const requested = assert.rejects(access.checkHost("", "write"), denied("of own"));
    clock.advanceTo(62_000);
    await requested;
  });

  it("allows only the agent token while no server is reachable, and denies it too if the host policy is enabled", async () => {
    const silent = (): never => {
      throw new KvorumError("unavailable", "No known Consul servers");
    };
    await createAccess(silent).access.checkHost("", "write");
    await assert.rejects(
      createAccess(silent, true).access.checkHost("", "write"),
      denied("anonymous"),
    );
    await assert.rejects(createAccess(silent).access.checkHost("shown", "write"), {
      code: "unavailable",
      message: "Cannot check the ACL token: No known Consul servers",
    });
  });

  it("allows the agent token after the cluster has deleted it", async () => {
    const forgotten = (): never => {
      throw new KvorumError("permission-denied", "ACL not found");
    };
    await createAccess(forgotten).access.checkHost("", "write");
    await assert.rejects(createAccess(forgotten).access.checkHost("shown", "write"), {
      message: "ACL not found",
    });
  });
});

for (const downPolicy of ["allow", "extend-cache"])
  it(`the down policy ${downPolicy} admits no token that a server has not found`, async () => {
    let servers = async () => 'operator = "write"';
    const { access, clock } = createAccess(() => servers(), false, downPolicy);
    await access.authorizer("deleted");
    const detail = UNCHECKED_TOKEN_DETAIL;
    servers = () => Promise.reject(new KvorumError("unavailable", "No leader", { detail }));
    clock.advanceTo(60_000);
    await assert.rejects(access.authorizer("deleted"), { code: "unavailable" });
  });
