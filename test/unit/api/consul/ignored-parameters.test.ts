import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { loadConfig, startAgent } from "../../../../src/index.ts";

/** Sends key writes to a new agent, and returns its warnings about their parameters. */
async function collectWarnings(requests: readonly string[]): Promise<readonly string[]> {
  const lines: string[] = [];
  const config = await loadConfig({ dev: true });
  await using agent = await startAgent({ config, log: (line) => lines.push(line) });
  using client = agent.client();
  for (const request of requests) {
    const [method = "", path] = request.split(" ");
    assert.equal(await client.json(method, `/v1/kv/${path}`), true);
  }
  return lines.flatMap((line) => /Ignored query.* parameters=(.*)/.exec(line)?.[1] ?? []);
}

describe("the ignored parameters of key writes [slow]", () => {
  it("are logged once each, without their values", async () => {
    const warnings = await collectWarnings([
      "PUT a?cas=0&flags=1&expires-after=1h&dc=dc1&token=secret",
      "DELETE a?recurse=true",
      "PUT a?ttl=2s&CAS=0",
      "PUT b?ttl=3s&CAS=0",
      "DELETE ?recurse&prefix=tmp/",
      "DELETE a?recurse=false",
    ]);
    const names = warnings.map((text) => text.replaceAll('"', ""));
    assert.deepEqual(names, ["ttl,CAS", "prefix", "the value of recurse=false"]);
  });

  it("cannot flood the log", async () => {
    const requests = Array.from({ length: 15 }, (_, at) => `PUT a?name${at}`);
    assert.equal((await collectWarnings(requests)).length, 10);
  });
});
