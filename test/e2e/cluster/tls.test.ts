import assert from "node:assert/strict";
import { generateKeyPairSync, randomBytes, randomUUID } from "node:crypto";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { SignJWT } from "jose";
import { createAgentCa, issueAgentCertificate } from "../../../src/lib/pki/index.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { Cluster } from "../../support/cluster.ts";
import { readTree } from "../../support/machine.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { Writers } from "./writers.ts";

describe("TLS between agents", { timeout: 240_000 }, () => {
  it("can be rolled out server by server under load, after which clients use auto_encrypt", async () => {
    const directory = createTempDirectory("tls");
    const files = await writeCertificates(directory);
    await using cluster = await Cluster.form({ servers: 3 });
    await using writers = new Writers(cluster, 4);
    const { cert_file: _, key_file: _k, ...authority } = files;

    for (const settings of [
      files,
      { ...files, verify_outgoing: true, verify_server_hostname: true },
      {
        ...files,
        verify_outgoing: true,
        verify_server_hostname: true,
        verify_incoming_rpc: true,
        auto_encrypt: { allow_tls: true },
      },
    ]) {
      for (const server of cluster.servers) {
        reconfigure(server, settings);
        assert.equal((await server.api.request("PUT", "/v1/agent/reload")).status, 200);
        await writers.progress(10);
      }
    }

    const leader = await cluster.leader();
    await until(
      "the leader uses TLS with both followers",
      async () => (await tlsConnections(leader)) >= 2,
    );
    const [first] = cluster.servers;
    assert(first !== undefined);
    const client = new ServerProcess({
      program: PROGRAM,
      name: "client",
      address: first.address.replace(/\d+$/, "9"),
      directory: join(directory, "client"),
      config: {
        server: false,
        retry_join: [first.address],
        auto_encrypt: { tls: true },
        verify_server_hostname: true,
        ...authority,
      },
    });
    client.start();
    await until(
      "the client writes",
      async () => client.running && (await client.api.put("from/client", "yes")),
      30_000,
    );
    await client.kill();
    await writers.stop();
    await writers.check();
    assert.deepEqual([...writers.unsure.keys()], [], "no write failed during the rollout");
    removeDirectory(directory);
  });
});

describe("auto_config", { timeout: 120_000 }, () => {
  it("configures a client from a signed token and persists the result for restarts", async () => {
    const directory = createTempDirectory("auto-config");
    const network = await freeLoopback();
    const { cert_file, key_file, ca_file } = await writeCertificates(directory);
    const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const tokenFile = join(directory, "jwt");
    writeFileSync(
      tokenFile,
      await new SignJWT({ node: "client" })
        .setProtectedHeader({ alg: "RS256" })
        .setIssuedAt()
        .setExpirationTime("1h")
        .sign(privateKey),
    );
    const master = randomUUID();
    const gossipKey = randomBytes(32).toString("base64");
    const keyFile = join(directory, "disk.key");
    writeFileSync(keyFile, randomBytes(32).toString("base64"));
    const method = {
      jwt_validation_pub_keys: [publicKey.export({ type: "spki", format: "pem" })],
      claim_mappings: { node: "node" },
      claim_assertions: [`value.node == "\${node}"`],
    };
    const server = new ServerProcess({
      program: PROGRAM,
      name: "server",
      address: `${network}.1`,
      directory: join(directory, "server"),
      config: {
        ...{ bootstrap: true, encrypt: gossipKey, cert_file, key_file, ca_file },
        ...{ verify_incoming_rpc: true, verify_outgoing: true, verify_server_hostname: true },
        acl: { enabled: true, default_policy: "deny", tokens: { master } },
        auto_config: { authorization: { enabled: true, static: method } },
      },
    });
    const client = new ServerProcess({
      program: PROGRAM,
      name: "client",
      address: `${network}.2`,
      directory: join(directory, "client"),
      config: {
        server: false,
        ca_file,
        verify_outgoing: true,
        data_key_file: keyFile,
        auto_config: {
          enabled: true,
          intro_token_file: tokenFile,
          server_addresses: [server.address],
        },
      },
    });
    const isHealthy = async (): Promise<boolean> => {
      const { status, body } = await client.api.request(
        "GET",
        `/v1/health/node/client?token=${master}`,
      );
      return status === 200 && body.includes('"passing"');
    };
    try {
      server.start();
      client.start();
      await until("the client is a member", isHealthy);
      const { body } = await client.api.request("GET", `/v1/acl/tokens?token=${master}`);
      assert.equal(body.toString().split("Auto Config Token for Node").length, 2);

      await client.kill();
      const files = readTree(client.dataDirectory);
      assert.ok(files.has("auto-config.json"));
      for (const [path, content] of files)
        assert.ok(
          !content.includes(gossipKey) && !content.includes("PRIVATE KEY"),
          `${path} is plain text`,
        );
      rmSync(tokenFile);
      client.start();
      await until("the client rejoins without the token", isHealthy);
    } finally {
      await client.kill();
      await server.kill();
      removeDirectory(directory);
    }
  });
});

/** Writes a CA and a server certificate like `kvorum tls`, and returns the matching settings. */
async function writeCertificates(
  directory: string,
): Promise<Readonly<Record<"ca_file" | "cert_file" | "key_file", string>>> {
  const now = Date.now() - 60_000;
  const authority = await createAgentCa({ days: 2, now, permittedDomains: [] });
  const names = {
    commonName: "server.dc1.consul",
    dnsNames: ["server.dc1.consul", "localhost"],
    ipAddresses: ["127.0.0.1"],
  };
  const own = await issueAgentCertificate(authority, {
    ...names,
    usages: ["server", "client"],
    days: 1,
    now,
  });
  const at = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  return {
    ca_file: at("ca.pem", authority.certificate),
    cert_file: at("cert.pem", own.certificate),
    key_file: at("key.pem", own.key),
  };
}

/** Adds settings to the file that a server was started with. */
function reconfigure(server: ServerProcess, settings: Readonly<Record<string, unknown>>): void {
  const file = join(server.directory, "config.json");
  writeFileSync(
    file,
    JSON.stringify({ ...(JSON.parse(readFileSync(file, "utf8")) as object), ...settings }),
  );
}

async function tlsConnections(server: ServerProcess): Promise<number> {
  const { body } = await server.api.request("GET", "/v1/agent/metrics?format=prometheus");
  return Number(/^\w*rpc_connections\{transport="tls"\} (\d+)/m.exec(body.toString())?.[1] ?? 0);
}
