import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createCa } from "../../../../../src/lib/pki/index.ts";
import { omitStoreMetadata } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { admitNode } from "../support/admit-node.ts";
import { ApiSwarm, type JsonResponse } from "./support.ts";

async function createSwarm(): Promise<ApiSwarm> {
  const swarm = new ApiSwarm();
  swarm.addCluster();
  const { cluster } = swarm.view;
  assert.ok(cluster !== undefined);
  swarm.write([
    {
      table: "clusters",
      seen: cluster.modifyIndex,
      put: { ...omitStoreMetadata(cluster), authority: await createCa("swarm-ca", Date.now()) },
    },
  ]);
  return swarm;
}

const index = (response: JsonResponse): number => Number(response["Version"]?.["Index"]);

describe("swarm API", () => {
  it("returns the settings, CA and join tokens", async () => {
    await using swarm = await createSwarm();
    const shown = await swarm.requestOk("GET /swarm");
    // CN=swarm-ca
    assert.equal(shown["TLSInfo"]?.["CertIssuerSubject"], "MBMxETAPBgNVBAMTCHN3YXJtLWNh");
    assert.match(shown["JoinTokens"]?.["Worker"] ?? "", /^SWMTKN-1-[0-9a-z]{50}-/);
    const info = await swarm.requestOk("GET /info");
    assert.equal(info["Cluster"]?.["ID"], shown["ID"]);
    assert.equal(info["Cluster"]?.["JoinTokens"], undefined);
  });

  it("resets omitted fields to their defaults on update", async () => {
    await using swarm = await createSwarm();
    await swarm.requestOk(
      `POST /swarm/update?version=${index(await swarm.requestOk("GET /swarm"))}`,
      {
        Orchestration: { TaskHistoryRetentionLimit: 0 },
        Labels: { a: "b" },
      },
    );
    const changed = await swarm.requestOk("GET /swarm");
    assert.deepEqual(changed["Spec"]?.["Orchestration"], { TaskHistoryRetentionLimit: 0 });
    assert.deepEqual(changed["Spec"]?.["Labels"], { a: "b" });
    await swarm.requestOk(`POST /swarm/update?version=${index(changed)}`, { Name: "default" });
    assert.deepEqual((await swarm.requestOk("GET /swarm"))["Spec"]?.["Orchestration"], {
      TaskHistoryRetentionLimit: 5,
    });
  });

  it("rotates only the requested join token", async () => {
    await using swarm = await createSwarm();
    const before = await swarm.requestOk("GET /swarm");
    await swarm.requestOk(`POST /swarm/update?version=${index(before)}&rotateWorkerToken=true`, {});
    const after = await swarm.requestOk("GET /swarm");
    assert.notEqual(after["JoinTokens"]?.["Worker"], before["JoinTokens"]?.["Worker"]);
    assert.equal(after["JoinTokens"]?.["Manager"], before["JoinTokens"]?.["Manager"]);
  });

  it("replaces the root CA and both join secrets when ForceRotate increases", async () => {
    await using swarm = await createSwarm();
    const rotated = async (ForceRotate: number): Promise<JsonResponse> => {
      await swarm.requestOk(
        `POST /swarm/update?version=${index(await swarm.requestOk("GET /swarm"))}`,
        { CAConfig: { ForceRotate } },
      );
      return swarm.requestOk("GET /swarm");
    };
    const root = (response: JsonResponse): string => String(response["TLSInfo"]?.["TrustRoot"]);
    const token = (response: JsonResponse, role: string): readonly string[] =>
      String(response["JoinTokens"]?.[role]).split("-");
    const [before, after] = [await swarm.requestOk("GET /swarm"), await rotated(1)];
    assert.notEqual(root(after), root(before));
    for (const role of ["Worker", "Manager"]) {
      assert.notEqual(token(after, role)[2], token(before, role)[2]);
      assert.notEqual(token(after, role)[3], token(before, role)[3]);
    }
    const repeated = await rotated(1);
    assert.equal(root(repeated), root(after));
    assert.deepEqual(repeated["JoinTokens"], after["JoinTokens"]);
  });

  it("requires a join token when a removed node rejoins, unless the node had left gracefully", async () => {
    await using swarm = await createSwarm();
    for (const name of ["gone", "left"]) {
      swarm.addNode(name);
      swarm.setMemberStatus(name, "alive");
    }
    await swarm.run(100);
    swarm.setMemberStatus("left", "left");
    await swarm.run(100);
    assert.equal(
      await swarm.requestError("DELETE /nodes/gone"),
      "400 rpc error: code = FailedPrecondition desc = node gone is not down and can't be removed",
    );
    for (const name of ["gone", "left"]) await swarm.requestOk(`DELETE /nodes/${name}?force=1`);
    for (const name of ["gone", "left"]) swarm.setMemberStatus(name, "alive");
    const join = (agentId: string, secret = ""): Promise<unknown> =>
      admitNode(swarm.context, {
        secret,
        agentName: agentId,
        agentId,
        address: "10.0.0.1",
        managerAddress: "",
        availability: "active",
      });
    await assert.rejects(join("gone"), /^KvorumError: This node was removed from the swarm/);
    await join("left");
    const worker = "the secret of workers";
    const { cluster } = swarm.view;
    assert.ok(cluster !== undefined);
    swarm.write([
      {
        table: "clusters",
        seen: undefined,
        put: { ...omitStoreMetadata(cluster), joinSecrets: { worker, manager: "" } },
      },
    ]);
    await join("gone", worker);
    await join("gone");
  });

  it("has an unlock key only while autolock is enabled", async () => {
    await using swarm = await createSwarm();
    const key = async (): Promise<string> =>
      String((await swarm.requestOk("GET /swarm/unlockkey"))["UnlockKey"]);
    const update = async (locks: boolean, more = ""): Promise<void> =>
      void (await swarm.requestOk(
        `POST /swarm/update?version=${index(await swarm.requestOk("GET /swarm"))}${more}`,
        {
          EncryptionConfig: { AutoLockManagers: locks },
        },
      ));
    assert.equal(await key(), "");
    await update(true);
    const first = await key();
    assert.match(first, /^SWMKEY-1-[A-Za-z0-9+/]{43}$/);
    await update(true);
    assert.equal(await key(), first);
    await update(true, "&rotateManagerUnlockKey=1");
    assert.notEqual(await key(), first);
    await update(false);
    assert.equal(await key(), "");
  });

  it("uses the unlock key that the client proposes, if it is valid", async () => {
    await using swarm = await createSwarm();
    const path = `POST /swarm/update?version=${index(await swarm.requestOk("GET /swarm"))}`;
    const EncryptionConfig = { AutoLockManagers: true };
    assert.equal(
      (await swarm.request(path, { EncryptionConfig, NewUnlockKey: "SWMKEY-1-short" })).status,
      400,
    );
    const NewUnlockKey = `SWMKEY-1-${"A".repeat(43)}`;
    await swarm.requestOk(path, { EncryptionConfig, NewUnlockKey });
    assert.equal((await swarm.requestOk("GET /swarm/unlockkey"))["UnlockKey"], NewUnlockKey);
  });

  it("rejects invalid or unsupported settings and stale versions", async () => {
    await using swarm = await createSwarm();
    const version = index(await swarm.requestOk("GET /swarm"));
    for (const [body, why] of [
      [{ Name: "other" }, '400 swarm spec must be named "default"'],
      [
        { CAConfig: { NodeCertExpiry: 600_000_000_000 } },
        "400 rpc error: code = InvalidArgument desc = minimum certificate expiry time is: 1h0m0s",
      ],
      [
        { CAConfig: { SigningCACert: "x" } },
        "501 rpc error: code = Unimplemented desc = a custom root CA is not supported: rotate the CA without specifying a certificate or key",
      ],
    ] as const) {
      assert.equal(await swarm.requestError(`POST /swarm/update?version=${version}`, body), why);
    }
    assert.equal(
      await swarm.requestError(`POST /swarm/update?version=${version - 1}`, {}),
      "500 rpc error: code = Unknown desc = update out of sequence",
    );
    assert.equal(
      await swarm.requestError(`POST /swarm/update?version=${version}&rotateWorkerToken=maybe`, {}),
      "400 invalid value for rotateWorkerToken: maybe",
    );
  });
});

describe("node API", () => {
  it("uses the agent name as the hostname until the node reports a description", async () => {
    await using swarm = await createSwarm();
    swarm.addNode("new", { description: undefined });
    assert.equal((await swarm.requestOk("GET /nodes/new"))["Description"]?.["Hostname"], "new");
  });

  it("does not report a demoted node as an unreachable manager while it restarts", async () => {
    await using swarm = await createSwarm();
    swarm.addNode("n1", {
      spec: { Labels: {}, Role: "manager", Availability: "active" },
      observedRole: "manager",
    });
    swarm.setMemberStatus("n1", "failed", { server: true, voter: true });
    assert.equal(
      (await swarm.requestOk("GET /nodes/n1"))["ManagerStatus"]?.["Reachability"],
      "unreachable",
    );
    swarm.setNode("n1", { Role: "worker" });
    assert.equal((await swarm.requestOk("GET /nodes/n1"))["ManagerStatus"], undefined);
  });
});
