import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { PoolMember } from "../../../../src/cluster/gossip/index.ts";
import { reportCertificateExpiry } from "../../../../src/daemon/roles/self-reports.ts";
import { getCertificateValidity } from "../../../../src/lib/platform/index.ts";
import { CERTIFICATE_EXPIRY_TAG } from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { SERVER_CERT } from "../../../support/tls.ts";

describe("an agent's certificate", () => {
  it("is reported once, from 14 days before it expires", async () => {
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
        tags = next;
        changes.push([daysLeft, tags.get(CERTIFICATE_EXPIRY_TAG)]);
      },
    };
    const security = { certificate: SERVER_CERT, identity: undefined };
    using _report = reportCertificateExpiry(lan, security, { clock, autoReload: false });
    for (daysLeft of [15, 13, -1, 90]) {
      clock.advanceTo(clock.now() + 10_000);
      await setImmediate();
    }
    assert.deepEqual(changes, [
      [13, `${expiresAt / 1_000}`],
      [90, undefined],
    ]);
  });
});
