import assert from "node:assert/strict";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { MembershipFile } from "../../../../src/daemon/lifecycle/membership.ts";
import { getCertificateDigest, parseJoinToken } from "../../../../src/lib/pki/index.ts";
import { LocalFileSystem } from "../../../../src/lib/platform/fs/files.ts";
import { SystemRandom } from "../../../../src/lib/platform/random.ts";
import { realClock } from "../../../../src/lib/platform/time/clock.ts";
import { initClusterOffline } from "../../../../src/workloads/daemon/joining/offline-init.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { createServerConfig } from "../../server/cluster.ts";

describe("initClusterOffline", () => {
  const directory = createTempDirectory("prepare");
  after(() => removeDirectory(directory));
  const dataDir = join(directory, "data");
  const files = new LocalFileSystem();

  it("writes a membership file whose CA and secrets match the join tokens, and fails if it is run again", async () => {
    const platform = { clock: realClock, random: new SystemRandom(), files };
    const request = {
      config: { ...createServerConfig(1), dataDir },
      platform,
      interfaces: [],
      listen: "127.0.0.1:0",
      advertise: "10.0.0.1",
      accessToken: "5f0d1c2e-9a3b-4c7d-8e1f-00c0ffee0001",
    };
    const { joinTokens, address } = await initClusterOffline(request);

    const membership = await new MembershipFile(files, dataDir).read();
    const { authority, joinSecrets } = membership?.founding ?? {};
    const digest = getCertificateDigest(authority?.certificate ?? "");
    assert.deepEqual(parseJoinToken(joinTokens.worker), { digest, secret: joinSecrets?.worker });
    assert.deepEqual(parseJoinToken(joinTokens.manager), { digest, secret: joinSecrets?.manager });
    assert.equal(address, "10.0.0.1:0");
    await assert.rejects(initClusterOffline(request), {
      code: "config",
      message: /belongs to a cluster already/,
    });
    await assert.rejects(initClusterOffline({ ...request, advertise: "no-such-interface" }), {
      code: "config",
      message: /advertise/,
    });
  });
});
