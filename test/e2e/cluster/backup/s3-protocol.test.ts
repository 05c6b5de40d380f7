// Responses that a healthy S3 server does not give, and the sources of credentials. One local mock
// is both the S3 endpoint and the metadata service.
import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { it, type TestContext } from "node:test";
import { openDestination } from "../../../../src/daemon/backup/index.ts";
import { DESTINATION_TIMEOUT_MS, S3_PART_BYTES } from "../../../../src/daemon/backup/limits.ts";
import { LocalFileSystem } from "../../../../src/lib/platform/index.ts";
import { inNamespace } from "../../../support/in-namespace.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";

const KEYS = { AWS_ACCESS_KEY_ID: "key", AWS_SECRET_ACCESS_KEY: "secret" };

async function startMock(
  t: TestContext,
  respond: (response: ServerResponse, request: string) => unknown,
  variables: Readonly<Record<string, string>> = KEYS,
) {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    const line = `${request.method} ${request.url} ${request.headers.authorization}`;
    requests.push(line);
    request.resume().on("end", () => respond(response, line));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const home = createTempDirectory("aws");
  const original = process.env;
  t.after(() => {
    process.env = original;
    server.close().closeAllConnections();
    removeDirectory(home);
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const profiles = join(home, "credentials");
  const env: NodeJS.ProcessEnv = {
    HOME: home,
    AWS_ENDPOINT_URL: url,
    AWS_EC2_METADATA_SERVICE_ENDPOINT: url,
    AWS_SHARED_CREDENTIALS_FILE: profiles,
    ...variables,
  };
  process.env = env;
  const clock = new ManualClock();
  const platform = { files: new LocalFileSystem(), clock };
  const destination = await openDestination("s3://bucket/p", { platform, env });
  return { destination, requests, clock, profiles, env, url };
}

/** Responds as the metadata services of instances and containers, and as STS. */
function respondWithCredentials(response: ServerResponse, request: string): void {
  const Expiration = new Date(Date.now() + 3_600_000).toISOString();
  const fields = { AccessKeyId: "issued", SecretAccessKey: "secret", Token: "token", Expiration };
  const xml = Object.entries(fields)
    .map(([name, value]) => `<${name}>${value}</${name}>`)
    .join("");
  const tag = "AssumeRoleWithWebIdentityResult";
  if (request.includes("/role ")) response.end(JSON.stringify(fields));
  else if (request.startsWith("POST"))
    response.end(`<R><${tag}><Credentials>${xml}</Credentials></${tag}></R>`);
  else response.end(request.includes("/latest/") ? "role" : "");
}

inNamespace("the S3 protocol", { file: import.meta.url, tools: [] }, () => {
  it("follows continuation tokens past an empty page", async (t) => {
    const more = (token: string) =>
      `<IsTruncated>true</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>`;
    const entry = (name: string) => `<Contents><Key>p/${name}</Key></Contents>`;
    const pages = [entry("b") + more("one"), more("two"), entry("a")];
    const { destination, requests } = await startMock(t, (response) =>
      response.end(`<ListBucketResult>${pages.shift()}</ListBucketResult>`),
    );
    assert.deepEqual(await destination.list(), ["a", "b"]);
    assert.match(requests[2] ?? "", /continuation-token=two/);
  });

  it("retries an upload after a server error", async (t) => {
    const statuses = [503, 500, 200];
    const { destination, requests } = await startMock(t, (response) =>
      response.writeHead(statuses.shift() ?? 400).end(),
    );
    await destination.put("name", [Buffer.from("content")]);
    assert.equal(requests.length, 3);
  });

  it("aborts a multipart upload whose completion fails with status 200", async (t) => {
    const { destination, requests } = await startMock(t, (response, request) => {
      if (request.includes("?uploads")) response.end("<Result><UploadId>u</UploadId></Result>");
      else if (request.startsWith("POST"))
        response.end("<Error><Code>InternalError</Code><Message>failed</Message></Error>");
      else response.end();
    });
    await assert.rejects(destination.put("name", [Buffer.alloc(S3_PART_BYTES)]), /failed/);
    assert.match(requests.at(-1) ?? "", /^DELETE .*uploadId=u/);
  });

  it("rejects a download that is cut off", async (t) => {
    const { destination } = await startMock(t, (response) =>
      response.writeHead(200, { "content-length": 10 }).write("half", () => response.destroy()),
    );
    await assert.rejects(buffer(destination.get("name")), { code: "unavailable" });
  });

  it("closes the connection of a download that stalls", async (t) => {
    let sent: ServerResponse | undefined;
    const { destination, clock } = await startMock(t, (response) => {
      sent = response;
      response.write("half");
    });
    const chunks = destination.get("name")[Symbol.asyncIterator]();
    await chunks.next();
    const next = chunks.next();
    clock.advanceTo(DESTINATION_TIMEOUT_MS);
    await assert.rejects(next, { code: "timeout" });
    await until("the connection is closed", () => sent?.destroyed);
  });

  it("uses a profile, and queries no metadata service without one", async (t) => {
    const { destination, requests, profiles } = await startMock(t, respondWithCredentials, {});
    await assert.rejects(destination.delete("name"), /AWS_ACCESS_KEY_ID is not set/);
    writeFileSync(profiles, "[default]\naws_access_key_id=saved\naws_secret_access_key=secret\n");
    await destination.delete("name");
    assert.match(requests.join("\n"), /^DELETE .*Credential=saved.*$/);
  });

  it("reads rotated credentials after a failure, and keeps its connection", async (t) => {
    const sockets = new Set<unknown>();
    const respond = (response: ServerResponse, request: string): void => {
      sockets.add(response.socket);
      response.writeHead(request.includes("Credential=new") ? 204 : 403).end();
    };
    const { destination, profiles } = await startMock(t, respond, {});
    writeFileSync(profiles, "[default]\naws_access_key_id=old\naws_secret_access_key=secret\n");
    await assert.rejects(destination.delete("name"), { code: "unavailable" });
    writeFileSync(profiles, "[default]\naws_access_key_id=new\naws_secret_access_key=secret\n");
    await destination.delete("name");
    assert.equal(sockets.size, 1);
  });

  for (const [value, expected] of [
    ["", /^s3\.test:\d+\/bucket\/p\/name/],
    ["False", /^bucket\.s3\.test:\d+\/p\/name/],
    ["virtual", /must be true or false/],
  ] as const)
    it(`addresses the bucket as AWS_S3_FORCE_PATH_STYLE="${value}" asks`, async (t) => {
      let target = "";
      const { destination, env, url } = await startMock(t, (response) => {
        target = `${response.req.headers.host}${response.req.url}`;
        response.end();
      });
      const { lookup } = dns;
      t.mock.method(dns, "lookup", (_host: string, options: dns.LookupOptions, done: () => void) =>
        lookup("127.0.0.1", options, done),
      );
      env["AWS_ENDPOINT_URL"] = url.replace("127.0.0.1", "s3.test");
      env["AWS_S3_FORCE_PATH_STYLE"] = value;
      assert.match(await destination.delete("name").then(() => target, String), expected);
    });

  for (const source of ["instance", "container", "web identity"] as const)
    it(`uses the credentials of the ${source} if they are configured`, async (t) => {
      const { destination, requests, env, url } = await startMock(t, respondWithCredentials, {});
      const tokenFile = join(env["HOME"] ?? "", "token");
      writeFileSync(tokenFile, "token");
      const variables = {
        instance: { AWS_EC2_METADATA_DISABLED: "false" },
        container: { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${url}/role` },
        "web identity": { AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile, AWS_ROLE_ARN: "role" },
      };
      Object.assign(env, variables[source]);
      await destination.delete("name");
      assert.match(requests.at(-1) ?? "", /Credential=issued/);
    });
});
