import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { describe, it } from "node:test";
import { DockerClient, parseDockerHost } from "../../../../src/lib/docker-client/index.ts";
import { API_VERSION } from "../../../../src/lib/docker-client/limits.ts";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";

async function negotiate(headers: Readonly<Record<string, string>>, minimum: string) {
  const directory = createTempDirectory("version");
  const path = join(directory, "engine.sock");
  const server = createServer((_request, response) =>
    response.writeHead(200, headers).end(JSON.stringify({ MinAPIVersion: minimum })),
  );
  await once(server.listen(path), "listening");
  try {
    using engine = new DockerClient(parseDockerHost(`unix://${path}`), realClock);
    return { version: await engine.version(), isPodman: engine.isPodman };
  } finally {
    server.close();
    removeDirectory(directory);
  }
}

describe("API version negotiation", () => {
  const cases = [
    ["1.41", "1.12", "1.41"],
    ["1.100", "1.44", API_VERSION],
    ["1.100", "1.90", "1.90"],
  ] as const;
  for (const [maximum, minimum, version] of cases) {
    it(`uses ${version} with an engine that supports ${minimum} to ${maximum}`, async () => {
      assert.deepEqual(await negotiate({ "Api-Version": maximum }, minimum), {
        version,
        isPodman: false,
      });
    });
  }

  it("recognizes Podman by its ping response", async () => {
    const headers = { "Api-Version": "1.41", "Libpod-Api-Version": "5.8.2" };
    assert.equal((await negotiate(headers, "1.24")).isPodman, true);
  });
});
