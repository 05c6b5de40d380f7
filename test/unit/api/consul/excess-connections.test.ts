import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Client } from "../../../../src/api/client/index.ts";
import { startHttpServer } from "../../../../src/api/consul/index.ts";
import { SkippingClock } from "../../../support/skipping-clock.ts";
import { SERVER_CERT, SERVER_KEY } from "../../../support/tls.ts";
import { until } from "../../../support/until.ts";
import { ScriptedBackend, testOptions } from "./scripted-backend.ts";

const credentials = {
  cert: Buffer.from(SERVER_CERT),
  key: Buffer.from(SERVER_KEY),
  authorities: [],
  requiresClientCertificate: false,
  minVersion: "TLSv1.2",
  ciphers: "",
  preferOurCiphers: false,
} as const;

describe("a connection above the client's limit", () => {
  for (const ssl of [false, true])
    for (const firstPath of ["/v1/kv/a", "/v1/status/leader"])
      it(`gets 429 until another is idle (TLS: ${ssl}, after ${firstPath})`, async () => {
        let finishWrite: ((result: boolean) => void) | undefined;
        const backend = new ScriptedBackend({
          "KV.Apply": () =>
            new Promise<boolean>((resolve) => {
              finishWrite = resolve;
            }),
        });
        const options = testOptions(backend, {
          clientLimits: { connections: 1, requests: 0, bytes: 0 },
        });
        const clock = new SkippingClock();
        const listenAddresses = ["127.0.0.1:0"];
        await using server = await startHttpServer({
          ...options,
          platform: { ...options.platform, clock },
          listenAddresses,
          secure: { listenAddresses, credentials, handshakeTimeoutMs: 60_000 },
        });
        const [address = ""] = ssl ? server.secureAddresses : server.addresses;
        using first = new Client({ address, ssl, tls: { authorities: [], skipVerify: true } });
        using second = first.withToken("");
        await first.call("GET", firstPath);
        const write = first.json("PUT", "/v1/kv/a", { body: "" });
        await until("the write has arrived", () => finishWrite !== undefined);
        await clock.skip(2_000);
        await assert.rejects(second.ask("PUT", "/v1/kv/b", { body: "x".repeat(200_000) }), {
          status: 429,
          body: "Too many connections: limits.http_max_conns_per_client is 1",
        });
        finishWrite?.(true);
        assert.equal(await write, true);
        await clock.skip(2_000);
        assert.equal((await second.call("GET", "/v1/status/leader")).status, 200);
      });
});
