import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { clientOptionsOf } from "../../../src/api/client/index.ts";
import { AdvisingClient } from "../../../src/cli/advising-client.ts";
import type { Terminal } from "../../../src/cli/command.ts";
import { findClosedPort } from "../../support/listening.ts";

describe("AdvisingClient", () => {
  it("gives no advice once stopped, even if a request in flight then fails", async () => {
    const advice: (string | undefined)[] = [];
    const terminal = { advise: (line) => void advice.push(line) } as Terminal;
    const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${await findClosedPort()}` };
    using client = new AdvisingClient(clientOptionsOf(env), terminal);
    await assert.rejects(client.open("GET", "/v1/status/leader"), /connection refused/);
    assert.match(String(advice.at(-1)), /^No agent is running/);

    const inFlight = client.open("GET", "/v1/status/leader");
    client.stopAdvising();
    await assert.rejects(inFlight, /connection refused/);
    assert.equal(advice.at(-1), undefined);
  });
});
