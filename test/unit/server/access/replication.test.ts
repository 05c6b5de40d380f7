import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { JobSupervisor } from "../../../../src/lib/platform/index.ts";
import { realClock } from "../../../../src/lib/platform/time/clock.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import type {
  AclRows,
  MethodRequest,
  RpcBackend,
  TableChange,
} from "../../../../src/model/index.ts";
import type { ServerContext } from "../../../../src/server/context.ts";
import { shouldForwardToPrimary } from "../../../../src/server/endpoints/acl/primary.ts";
import { readAcl } from "../../../../src/server/endpoints/acl/read.ts";
import { AclReplicator } from "../../../../src/server/leader/acl-replication.ts";
import { encodeCommand, StateStore } from "../../../../src/server/state/index.ts";
import { UNLIMITED_QUOTA } from "../../../support/unlimited-quota.ts";
import { until } from "../../../support/until.ts";
import { WRITE } from "../cluster.ts";

const TOKEN = {
  policies: [],
  serviceIdentities: [],
  nodeIdentities: [],
  description: "",
  roles: [],
  authMethod: "",
  expiresAt: undefined,
} as const;
const token = (id: string, local = false): TableChange<AclRows> => ({
  table: "aclTokens",
  seen: undefined,
  put: { ...TOKEN, id, secretId: `secret of ${id}`, local, legacyType: "", legacyRules: "" },
});
const policy = (id: string): TableChange<AclRows> => ({
  table: "aclPolicies",
  seen: undefined,
  put: { id, name: id, description: "", rules: "", datacenters: [] },
});

function storeWith(changes: readonly TableChange<AclRows>[]): StateStore {
  const state = new StateStore({ pause: async () => undefined });
  state.apply(1, encodeCommand({ type: "acl.write", body: { changes, whole: true, at: 0 } }));
  return state;
}

describe("AclReplicator", () => {
  it("replicates policies and global tokens from the primary datacenter and preserves local tokens", async () => {
    const primary = storeWith([policy("p"), token("global"), token("theirs", true)]);
    const state = storeWith([token("old"), token("ours", true)]);
    const call = async (
      _method: string,
      request: MethodRequest<"Acl.Read">,
      onCancel: (cancel: () => void) => void,
    ): Promise<unknown> => {
      assert.equal(request.options.token, "replication");
      if (request.options.minIndex > 0)
        return new Promise((_, reject) =>
          onCancel(() => reject(new KvorumError("unavailable", "Cancelled"))),
        );
      const { index, value } = readAcl(primary, request);
      return { value, meta: { index, lastContactMs: 0, knownLeader: true } };
    };
    const settings = { enabled: true, primary: "dc1", replicationToken: () => "replication" };
    const raft = {
      propose: async (command: Uint8Array) => state.apply(state.lastIndex + 1, command),
    };
    const logger = { warn: () => undefined };
    const context = {
      quota: UNLIMITED_QUOTA,
      access: { settings },
      logger,
      platform: { clock: realClock, jobs: new JobSupervisor(realClock) },
      state,
      raft,
      logVersions: { hasMinimum: true },
    } as unknown as ServerContext;
    const replicator = new AclReplicator(context, {
      of: () => ({ call }) as unknown as RpcBackend,
    });
    await using term = new Scope((name, error) => assert.fail(`${name}: ${String(error)}`));

    replicator.start(term);

    const tokens = (): readonly string[] => state.acl.list("aclTokens").value.map(({ id }) => id);
    await until(
      "the policy and the global token are replicated",
      () => tokens().includes("global") && state.acl.get("aclPolicies", "p").value !== undefined,
    );
    assert.deepEqual(tokens(), ["global", "ours"]);
    assert.deepEqual(
      [replicator.status.source, replicator.status.running, replicator.status.lastError],
      ["dc1", true, 0],
    );
    const deletes = (id: string): boolean =>
      shouldForwardToPrimary(context, "Acl.Delete", { table: "aclTokens", id, options: WRITE });
    assert.deepEqual([deletes("global"), deletes("ours")], [true, false]);
  });
});
