import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createAuthority } from "../../../../src/lib/pki/index.ts";
import { admit } from "../../../../src/orchestrator/admissions.ts";
import { withoutTimes } from "../../../../src/orchestrator/plan/index.ts";
import { type Answer, ApiSwarm } from "./support.ts";

async function founded(): Promise<ApiSwarm> {
  const swarm = new ApiSwarm();
  swarm.addCluster();
  const { cluster } = swarm.view;
  assert.ok(cluster !== undefined);
  swarm.write([{ table: "clusters", seen: cluster.modifyIndex, put: { ...withoutTimes(cluster), authority: await createAuthority("swarm-ca", Date.now()) } }]);
  return swarm;
}

const index = (answer: Answer): number => Number(answer["Version"]?.["Index"]);

describe("swarm over Docker's API", () => {
  it("shows settings, authority and join tokens", async () => {
    await using swarm = await founded();
    const shown = await swarm.got("GET /swarm");
    assert.equal(shown["TLSInfo"]?.["CertIssuerSubject"], "MBMxETAPBgNVBAMTCHN3YXJtLWNh"); // CN=swarm-ca
    assert.match(shown["JoinTokens"]?.["Worker"] ?? "", /^SWMTKN-1-[0-9a-z]{50}-/);
    const info = await swarm.got("GET /info");
    assert.equal(info["Cluster"]?.["ID"], shown["ID"]);
    assert.equal(info["Cluster"]?.["JoinTokens"], undefined);
  });

  it("takes a whole specification: what is missing has its default again", async () => {
    await using swarm = await founded();
    await swarm.got(`POST /swarm/update?version=${index(await swarm.got("GET /swarm"))}`, {
      Orchestration: { TaskHistoryRetentionLimit: 0 },
      Labels: { a: "b" },
    });
    const changed = await swarm.got("GET /swarm");
    assert.deepEqual(changed["Spec"]?.["Orchestration"], { TaskHistoryRetentionLimit: 0 });
    assert.deepEqual(changed["Spec"]?.["Labels"], { a: "b" });
    await swarm.got(`POST /swarm/update?version=${index(changed)}`, { Name: "default" });
    assert.deepEqual((await swarm.got("GET /swarm"))["Spec"]?.["Orchestration"], { TaskHistoryRetentionLimit: 5 });
  });

  it("changes the secret of one token and no other", async () => {
    await using swarm = await founded();
    const before = await swarm.got("GET /swarm");
    await swarm.got(`POST /swarm/update?version=${index(before)}&rotateWorkerToken=true`, {});
    const after = await swarm.got("GET /swarm");
    assert.notEqual(after["JoinTokens"]?.["Worker"], before["JoinTokens"]?.["Worker"]);
    assert.equal(after["JoinTokens"]?.["Manager"], before["JoinTokens"]?.["Manager"]);
  });

  it("gets another root CA whenever one is asked for, and join tokens with it", async () => {
    await using swarm = await founded();
    const rotated = async (ForceRotate: number): Promise<Answer> => {
      await swarm.got(`POST /swarm/update?version=${index(await swarm.got("GET /swarm"))}`, { CAConfig: { ForceRotate } });
      return swarm.got("GET /swarm");
    };
    const root = (answer: Answer): string => String(answer["TLSInfo"]?.["TrustRoot"]);
    const token = (answer: Answer): readonly string[] => String(answer["JoinTokens"]?.["Worker"]).split("-");
    const [before, after] = [await swarm.got("GET /swarm"), await rotated(1)];
    assert.notEqual(root(after), root(before));
    assert.notEqual(token(after)[2], token(before)[2]);
    assert.equal(token(after)[3], token(before)[3]);
    assert.equal(root(await rotated(1)), root(after));
  });

  it("takes an agent whose node was removed only with a token, unless it had left", async () => {
    await using swarm = await founded();
    for (const name of ["gone", "left"]) {
      swarm.addNode(name);
      swarm.sight(name, "alive");
    }
    await swarm.run(100);
    swarm.sight("left", "left");
    await swarm.run(100);
    assert.equal(await swarm.refusal("DELETE /nodes/gone"), "400 rpc error: code = FailedPrecondition desc = node gone is not down and can't be removed");
    for (const name of ["gone", "left"]) await swarm.got(`DELETE /nodes/${name}?force=1`);
    for (const name of ["gone", "left"]) swarm.sight(name, "alive");
    const asks = (agentId: string, secret = ""): Promise<unknown> =>
      admit(swarm.context, { secret, agentName: agentId, agentId, address: "10.0.0.1", managerAddress: "", availability: "active" });
    await assert.rejects(asks("gone"), /^KvorumError: This node was removed from the swarm/);
    await asks("left");
    const worker = "the secret of workers";
    const { cluster } = swarm.view;
    assert.ok(cluster !== undefined);
    swarm.write([{ table: "clusters", seen: undefined, put: { ...withoutTimes(cluster), joinSecrets: { worker, manager: "" } } }]);
    await asks("gone", worker);
    await asks("gone");
  });

  it("has an unlock key as long as managers are locked", async () => {
    await using swarm = await founded();
    const key = async (): Promise<string> => String((await swarm.got("GET /swarm/unlockkey"))["UnlockKey"]);
    const update = async (locks: boolean, more = ""): Promise<void> =>
      void (await swarm.got(`POST /swarm/update?version=${index(await swarm.got("GET /swarm"))}${more}`, { EncryptionConfig: { AutoLockManagers: locks } }));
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
    await using swarm = await founded();
    const path = `POST /swarm/update?version=${index(await swarm.got("GET /swarm"))}`;
    const EncryptionConfig = { AutoLockManagers: true };
    assert.equal((await swarm.ask(path, { EncryptionConfig, NewUnlockKey: "SWMKEY-1-short" })).status, 400);
    const NewUnlockKey = `SWMKEY-1-${"A".repeat(43)}`;
    await swarm.got(path, { EncryptionConfig, NewUnlockKey });
    assert.equal((await swarm.got("GET /swarm/unlockkey"))["UnlockKey"], NewUnlockKey);
  });

  it("refuses what it cannot do, and updates of an old version", async () => {
    await using swarm = await founded();
    const version = index(await swarm.got("GET /swarm"));
    for (const [body, why] of [
      [{ Name: "other" }, '400 swarm spec must be named "default"'],
      [{ CAConfig: { NodeCertExpiry: 600_000_000_000 } }, "400 rpc error: code = InvalidArgument desc = minimum certificate expiry time is: 1h0m0s"],
      [
        { CAConfig: { SigningCACert: "x" } },
        "501 rpc error: code = Unimplemented desc = the swarm makes its root CA itself: rotate it without a certificate of your own",
      ],
    ] as const) {
      assert.equal(await swarm.refusal(`POST /swarm/update?version=${version}`, body), why);
    }
    assert.equal(await swarm.refusal(`POST /swarm/update?version=${version - 1}`, {}), "500 rpc error: code = Unknown desc = update out of sequence");
    assert.equal(await swarm.refusal(`POST /swarm/update?version=${version}&rotateWorkerToken=maybe`, {}), "400 invalid value for rotateWorkerToken: maybe");
  });
});

describe("a node over Docker's API", () => {
  it("goes by the name of its agent until it has described itself", async () => {
    await using swarm = await founded();
    swarm.addNode("new", { description: undefined });
    assert.equal((await swarm.got("GET /nodes/new"))["Description"]?.["Hostname"], "new");
  });

  it("that is no longer to be a manager is not missed as one while it starts again", async () => {
    await using swarm = await founded();
    swarm.addNode("n1", { spec: { Labels: {}, Role: "manager", Availability: "active" }, observedRole: "manager" });
    swarm.sight("n1", "failed", { server: true, voter: true });
    assert.equal((await swarm.got("GET /nodes/n1"))["ManagerStatus"]?.["Reachability"], "unreachable");
    swarm.setNode("n1", { Role: "worker" });
    assert.equal((await swarm.got("GET /nodes/n1"))["ManagerStatus"], undefined);
  });
});
