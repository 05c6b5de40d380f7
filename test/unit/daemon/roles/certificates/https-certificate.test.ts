import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { describe, it } from "node:test";
import {
  loadConfig,
  localConfigFileSystem,
  localHostInfo,
} from "../../../../../src/daemon/config/index.ts";
import {
  listHttpsNames,
  runHttpsIssuer,
} from "../../../../../src/daemon/roles/certificates/https-certificate.ts";
import { getPendingCertificate } from "../../../../../src/daemon/roles/https.ts";
import { createCa, crossSign } from "../../../../../src/lib/pki/index.ts";
import { createRealPlatform } from "../../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import type { ClusterRow } from "../../../../../src/model/workload/index.ts";
import { until } from "../../../../support/until.ts";

const DAY_MS = 86_400_000;

function load(settings: object) {
  const defaults = {
    data_dir: "/none",
    server: true,
    bind_addr: "10.0.0.1",
    ports: { https: 8501 },
  };
  const flags = new Map([["hcl", [JSON.stringify({ ...defaults, ...settings })]]]);
  return loadConfig({ flags, files: localConfigFileSystem, host: localHostInfo });
}

describe("a server's own HTTPS certificate", () => {
  it("is issued only by a server that has the cluster's CA and no certificate files", async () => {
    const identity = { authorities: [], certificate: "", key: "" };
    const isIssued = async (settings: object): Promise<boolean> =>
      getPendingCertificate({ config: await load(settings), identity }) !== undefined;
    assert.equal(await isIssued({}), true);
    for (const settings of [{ server: false }, { ports: {} }, { cert_file: "a", key_file: "b" }])
      assert.equal(await isIssued(settings), false, JSON.stringify(settings));
    assert.equal(getPendingCertificate({ config: await load({}) }), undefined);
  });

  it("has the server's addresses and names, but nothing that a certificate cannot hold", async () => {
    const names = listHttpsNames(
      await load({
        addresses: { https: "0.0.0.0" },
        http_config: { allowed_hosts: ["Store.example.com.", "*", "123", "192.0.2.7"] },
      }),
      ["büro 1", "*.consul", "node-1"],
    );
    for (const name of [
      "10.0.0.1",
      "localhost",
      "node-1",
      "consul.service.consul",
      "store.example.com",
      "192.0.2.7",
    ])
      assert.ok(names.includes(name), name);
    for (const name of ["büro 1", "0.0.0.0", "*", "*.consul", "123"])
      assert.ok(!names.includes(name), name);
  });

  it("is replaced at half its lifetime, and when the CA changes [slow]", async () => {
    await using scope = new Scope();
    const real = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
    let now = Date.now();
    const clock = Object.create(real.clock, { wall: { value: () => now } });
    const [first, second] = [await createCa("first", now), await createCa("second", now)];
    type Options = Parameters<typeof runHttpsIssuer>[0];
    let cluster: ReturnType<Options["getCluster"]> = { id: "c", authority: first };
    const chains: string[] = [];
    const options: Options = {
      config: await load({}),
      ownNames: [],
      platform: { ...real, clock },
      getCluster: () => cluster,
      install: async ({ certificate }) => void chains.push(certificate),
    };
    scope.spawn("issuer", (signal) => runHttpsIssuer(options, signal));
    const waitForLeaf = async (at: number) =>
      new X509Certificate(await until(`certificate ${at} is issued`, () => chains[at]));

    const leaf = await waitForLeaf(0);
    assert.ok(leaf.checkIP("10.0.0.1") && leaf.checkIssued(new X509Certificate(first.certificate)));
    now += 46 * DAY_MS;
    assert.ok(Date.parse((await waitForLeaf(1)).validTo) > now + 89 * DAY_MS);

    const crossSigned = await crossSign(first, second);
    const rotation = { crossSigned } as NonNullable<ClusterRow["rotation"]>;
    cluster = { id: "c", authority: second, rotation };
    assert.ok((await waitForLeaf(2)).checkIssued(new X509Certificate(second.certificate)));
    assert.ok(chains[2]?.endsWith(crossSigned));
  });
});
