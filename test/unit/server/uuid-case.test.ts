import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import type { AclTable, AclWriteRequest, RpcBackend } from "../../../src/model/index.ts";
import { until } from "../../support/until.ts";
import { createServerConfig, READ, TestCluster, WRITE } from "./cluster.ts";

const TOKEN = "5ec4e700-9a3b-4c7d-8e1f-00c0ffee0001";
const read = { ...READ, token: TOKEN };
const write = { ...WRITE, token: TOKEN };
const upper = (id: string): string => id.toUpperCase();

const QUERY = {
  id: "",
  name: "",
  token: "",
  template: { type: "", regexp: "", removeEmptyTags: false },
  service: {
    service: "web",
    failover: { nearestN: 0, datacenters: undefined },
    onlyPassing: false,
    ignoreCheckIds: undefined,
    near: "",
    tags: undefined,
    nodeMeta: undefined,
    serviceMeta: undefined,
    connect: false,
  },
  dns: { ttl: "" },
};
const GRANTS = { description: "", policies: [], serviceIdentities: [], nodeIdentities: [] };
const TOKEN_INPUT = {
  ...GRANTS,
  accessorId: "",
  secretId: "",
  roles: [],
  local: false,
  expiresAt: undefined,
  expirationTtlNs: 0,
};

describe("a UUID in upper case", () => {
  let cluster: TestCluster;
  let backend: RpcBackend;

  before(async () => {
    const { access } = createServerConfig(1);
    cluster = await TestCluster.start(1, {
      access: { ...access, enabled: true, tokens: { ...access.tokens, master: TOKEN } },
    });
    backend = cluster.leader.backend;
    await until(
      "the node is registered",
      async () =>
        (await backend.call("Health.Node", { node: "s1", options: read })).value.length > 0,
    );
  });
  after(() => cluster[Symbol.asyncDispose]());

  const createSession = async (): Promise<string> => {
    const session = {
      id: "",
      name: "",
      node: "s1",
      lockDelayNs: 0,
      behavior: "",
      ttl: "",
      nodeChecks: [],
      serviceChecks: undefined,
    };
    return backend.call("Session.Create", { session, options: write });
  };
  const readAcl = async (table: AclTable, of: string, by: "id" | "policy" | "role" = "id") =>
    (await backend.call("Acl.Read", { table, by, of, options: read })).value.rows[table] ?? [];
  const writeAcl = async (input: AclWriteRequest): Promise<string> => {
    const { rows } = await backend.call("Acl.Write", { input, options: write });
    return Object.values(rows)[0]?.[0]?.id ?? assert.fail();
  };

  it("is accepted as the session ID of a prepared query", async () => {
    const session = await createSession();
    const id = await backend.call("Query.Create", {
      query: { ...QUERY, session: upper(session) },
      options: write,
    });
    await backend.call("Session.Destroy", { id: upper(session), options: write });
    await assert.rejects(async () => backend.call("Query.Get", { id, options: read }), {
      code: "not-found",
    });
  });

  it("is accepted when reading, resolving, updating and deleting a prepared query", async () => {
    const query = { ...QUERY, session: await createSession() };
    const id = upper(await backend.call("Query.Create", { query, options: write }));
    await backend.call("Query.Update", {
      query: { ...query, id, name: "renamed" },
      options: write,
    });
    assert.equal((await backend.call("Query.Get", { id, options: read })).value.name, "renamed");
    await backend.call("Query.Resolve", { idOrName: id, connect: false, options: read });
    await backend.call("Query.Delete", { id, options: write });
    assert.deepEqual((await backend.call("Query.List", { options: read })).value, []);
  });

  it("is accepted as a session ID for renewals and lock operations", async () => {
    const session = upper(await createSession());
    const key = utf8ToByteString("lock");
    const entry = { key, value: Buffer.from("x"), flags: 0n, session };
    assert(await backend.call("Session.Renew", { id: session, options: write }));
    assert(await backend.call("KV.Apply", { write: { verb: "lock", ...entry }, options: write }));
    const check = { kind: "kv", op: { verb: "check-session", key, session } } as const;
    assert.deepEqual(
      (await backend.call("Txn.Read", { ops: [check], options: read })).value.errors,
      [],
    );
    const relock = (["unlock", "lock"] as const).map(
      (verb) => ({ kind: "kv", op: { verb, ...entry } }) as const,
    );
    assert.deepEqual(
      (await backend.call("Txn.Apply", { ops: [check, ...relock], options: write })).errors,
      [],
    );
    assert(await backend.call("KV.Apply", { write: { verb: "unlock", ...entry }, options: write }));
  });

  it("is accepted as the ID of a policy, role or token", async () => {
    const policyInput = { id: "", name: "p", description: "", rules: "", datacenters: [] };
    const policy = upper(await writeAcl({ kind: "policy", policy: policyInput }));
    const roleInput = { ...GRANTS, id: "", name: "r", policies: [{ id: policy, name: "" }] };
    const role = upper(await writeAcl({ kind: "role", role: roleInput }));
    const tokenInput = { ...TOKEN_INPUT, roles: [{ id: role, name: "" }] };
    const token = upper(await writeAcl({ kind: "token", isNew: true, token: tokenInput }));
    assert.equal(
      upper(await writeAcl({ kind: "policy", policy: { ...policyInput, id: policy } })),
      policy,
    );
    assert.equal(upper(await writeAcl({ kind: "role", role: { ...roleInput, id: role } })), role);
    assert.equal(
      upper(
        await writeAcl({
          kind: "token",
          isNew: false,
          token: { ...tokenInput, accessorId: token },
        }),
      ),
      token,
    );
    assert.equal((await readAcl("aclRoles", policy, "policy")).length, 1);
    assert.equal((await readAcl("aclTokens", role, "role")).length, 1);
    const rows = { aclPolicies: policy, aclRoles: role, aclTokens: token };
    for (const [table, id] of Object.entries(rows) as [AclTable, string][]) {
      assert.equal((await readAcl(table, id)).length, 1, table);
      await backend.call("Acl.Delete", { table, id, options: write });
      assert.deepEqual(await readAcl(table, id.toLowerCase()), [], table);
    }
  });

  it("is treated as the same accessor ID as its lowercase form", async () => {
    const accessorId = "abcdef00-0000-4000-8000-000000000001";
    const create = (id: string): Promise<string> =>
      writeAcl({ kind: "token", isNew: true, token: { ...TOKEN_INPUT, accessorId: id } });
    await create(upper(accessorId));
    await assert.rejects(create(accessorId), /already in use/);
    await backend.call("Acl.Delete", { table: "aclTokens", id: accessorId, options: write });
    assert.deepEqual(await readAcl("aclTokens", upper(accessorId)), []);
  });
});
