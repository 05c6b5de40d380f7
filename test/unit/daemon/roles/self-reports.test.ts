import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { PoolMember } from "../../../../src/cluster/gossip/index.ts";
import { PLAINTEXT_RPC_CONFIG } from "../../../../src/cluster/rpc/security.ts";
import {
  reportCertificateExpiry,
  reportCertificateFault,
} from "../../../../src/daemon/roles/self-reports.ts";
import { getCertificateValidity, JobSupervisor } from "../../../../src/lib/platform/index.ts";
import {
  CERTIFICATE_EXPIRY_TAG,
  CERTIFICATE_FAULT_TAG,
  CERTIFICATE_KIND_TAG,
} from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { CLIENT_CERT, SERVER_CERT, TEST_CA_CERT } from "../../../support/tls.ts";

describe("an agent's certificate", () => {
  const none = {
    certificate: undefined,
    identity: undefined,
    httpsCertificate: undefined,
    configuredCas: [],
  };
  for (const [kind, own] of [
    [undefined, { certificate: SERVER_CERT }],
    ["https", { httpsCertificate: SERVER_CERT }],
    ["ca", { configuredCas: [SERVER_CERT] }],
  ] as const)
    it(`is reported once, from 14 days before it expires (${kind ?? "rpc"})`, async () => {
      const { expiresAt } = getCertificateValidity(SERVER_CERT);
      let daysLeft = 0;
      const clock = Object.assign(new ManualClock(), {
        wall: () => expiresAt - daysLeft * 86_400_000,
      });
      let tags: ReadonlyMap<string, string> = new Map();
      const changes: unknown[] = [];
      const lan = {
        stopped: false,
        localMember: () => ({ tags }) as PoolMember,
        setTags(next: typeof tags) {
          const expiry = next.get(CERTIFICATE_EXPIRY_TAG);
          if (expiry !== tags.get(CERTIFICATE_EXPIRY_TAG))
            changes.push([daysLeft, expiry, next.get(CERTIFICATE_KIND_TAG)]);
          tags = next;
        },
      };
      const security = { ...none, ...own };
      using _report = reportCertificateExpiry(lan, security, {
        clock,
        jobs: new JobSupervisor(clock),
        autoReload: false,
      });
      for (daysLeft of [15, 13, -1, 90]) {
        clock.advanceTo(clock.now() + 10_000);
        await setImmediate();
      }
      assert.deepEqual(changes, [
        [13, `${expiresAt / 1_000}`, kind],
        [90, undefined, undefined],
      ]);
    });
});

it("a server reports a reloaded certificate that its own settings would refuse", async () => {
  const clock = new ManualClock();
  let tags: ReadonlyMap<string, string> = new Map();
  const lan = {
    stopped: false,
    localMember: () => ({ tags }) as PoolMember,
    setTags(next: typeof tags) {
      tags = next;
    },
  };
  const security = { certificate: "", configuredCas: [], current: PLAINTEXT_RPC_CONFIG };
  using _report = reportCertificateFault(lan, security, {
    clock,
    jobs: new JobSupervisor(clock),
    datacenter: "dc1",
  });
  for (const [certificate, ca, settings, fault] of [
    [SERVER_CERT + TEST_CA_CERT, CLIENT_CERT, {}, "issuer"],
    [SERVER_CERT, CLIENT_CERT + TEST_CA_CERT, {}, undefined],
    [CLIENT_CERT, TEST_CA_CERT, {}, "name"],
    [CLIENT_CERT, TEST_CA_CERT, { verifyServerHostname: false }, undefined],
    [SERVER_CERT, CLIENT_CERT, { verifyOutgoing: false }, undefined],
  ] as const) {
    const verifying = { verifyOutgoing: true, verifyServerHostname: true };
    const current = { ...PLAINTEXT_RPC_CONFIG, ...verifying, ...settings };
    Object.assign(security, { certificate, configuredCas: [ca], current });
    clock.advanceTo(clock.now() + 10_000);
    await setImmediate();
    assert.equal(tags.get(CERTIFICATE_FAULT_TAG), fault);
  }
});
