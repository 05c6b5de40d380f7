import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { describe, it } from "node:test";
import { CertificateExpiryMetric } from "../../../../src/api/consul/server.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { SERVER_CERT } from "../../../support/tls.ts";

describe("the certificate expiry metric", () => {
  it("reports the seconds until the certificate expires", async () => {
    await using scope = new Scope();
    const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
    const anHourBefore = Date.parse(new X509Certificate(SERVER_CERT).validTo) - 3_600_000;
    const clock = Object.create(platform.clock, { wall: { value: () => anHourBefore } });
    scope.use(new CertificateExpiryMetric({ ...platform, clock })).track(SERVER_CERT);
    const { text } = await platform.metricsView.prometheus();
    assert.match(text, /_agent_tls_cert_expiry 3600$/m);
  });
});
