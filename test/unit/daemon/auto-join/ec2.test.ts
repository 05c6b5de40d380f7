import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { createWebhookCredentials } from "../../../support/webhooks.ts";
import { lookUp, serve } from "./support.ts";

const TAG = 'provider=aws tag_key=role tag_value="kv server"';
const KEYS = "access_key_id=ENTRYKEY secret_access_key=hunter2";
const ROLE = { AccessKeyId: "ROLEKEY", SecretAccessKey: "s", Token: "t", Expiration: "2999-01-01" };
const METADATA: Readonly<Record<string, string>> = {
  "/latest/dynamic/instance-identity/document": '{"region": "eu-west-3"}',
  "/latest/meta-data/iam/security-credentials/": "role",
  "/latest/meta-data/iam/security-credentials/role": JSON.stringify(ROLE),
};

function formatPage(instances: readonly number[], nextToken = ""): string {
  const items = instances.map(
    (n) => `<item><instancesSet><item>
      <privateIpAddress>127.0.1.${n}</privateIpAddress>
      ${n === 1 ? "" : `<ipAddress>127.0.2.${n}</ipAddress>`}
      <networkInterfaceSet><item><privateIpAddress>127.0.9.9</privateIpAddress>
        <ipv6AddressesSet><item><ipv6Address>2001:db8::${n}</ipv6Address></item></ipv6AddressesSet>
      </item></networkInterfaceSet>
    </item></instancesSet></item>`,
  );
  return `<?xml version="1.0"?><DescribeInstancesResponse xmlns="x">
    <reservationSet>${items.join("")}</reservationSet>
    ${nextToken && `<nextToken>${nextToken}</nextToken>`}</DescribeInstancesResponse>`;
}

/** Serves three pages of instances, of which one is empty, and instance metadata (IMDSv2). */
async function startCloud(t: TestContext) {
  const pages: Record<string, string> = {
    "": formatPage([1, 2], "a+/="),
    "a+/=": formatPage([], "b"),
    b: formatPage([3]),
  };
  const cloud = { authorization: "", form: new URLSearchParams(), metadataRequests: 0, url: "" };
  cloud.url = await serve(t, ({ method, url = "", headers }, body) => {
    if (method === "POST") {
      cloud.authorization = headers.authorization ?? "";
      cloud.form = new URLSearchParams(body);
      return [200, pages[cloud.form.get("NextToken") ?? ""] ?? ""];
    }
    cloud.metadataRequests++;
    if (url === "/ecs/task") return [200, '{"TaskARN": "arn:aws:ecs:sa-east-1:1:task/a"}'];
    if (method === "PUT") return [200, "session"];
    return headers["x-aws-ec2-metadata-token"] === "session"
      ? [200, METADATA[url] ?? ""]
      : [401, ""];
  });
  // The SDK reads these itself. They stay set, so that no request can go to the default address.
  Object.assign(process.env, {
    AWS_EC2_METADATA_SERVICE_ENDPOINT: cloud.url,
    AWS_SHARED_CREDENTIALS_FILE: "/dev/null",
    AWS_CONFIG_FILE: "/dev/null",
  });
  return cloud;
}

/** Sets variables that the SDK reads itself, and returns them. */
function setSdkVariables(t: TestContext, variables: Record<string, string>) {
  Object.assign(process.env, variables);
  t.after(() => {
    for (const name of Object.keys(variables)) delete process.env[name];
  });
  return variables;
}

function writeTempFile(t: TestContext, content: string): string {
  const directory = createTempDirectory("aws");
  t.after(() => removeDirectory(directory));
  writeFileSync(join(directory, "file"), content);
  return join(directory, "file");
}

/** Serves STS over HTTPS with a private CA, which it returns. */
async function startSts(t: TestContext, status = 200): Promise<string> {
  const { cert, key, caBundle } = await createWebhookCredentials("127.0.0.1");
  const respond = (_: unknown, body: string) => {
    const action = new URLSearchParams(body).get("Action");
    const credentials = `<Credentials><AccessKeyId>STSKEY</AccessKeyId>
      <SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken></Credentials>`;
    const result = `<${action}Result>${credentials}</${action}Result>`;
    return [
      status,
      status === 200 ? `<${action}Response>${result}</${action}Response>` : "",
    ] as const;
  };
  setSdkVariables(t, { AWS_ENDPOINT_URL_STS: await serve(t, respond, { cert, key }) });
  return atob(caBundle);
}

const ROLE_ARN = "arn:aws:iam::123456789012:role/kv";
const ROLE_PROFILE = `[default]
role_arn = ${ROLE_ARN}
source_profile = base
[profile base]
aws_access_key_id = BASEKEY
aws_secret_access_key = s`;

describe("auto-join with provider=aws [slow]", () => {
  it("lists the running instances with the tag, on all pages", async (t) => {
    const cloud = await startCloud(t);
    const entry = `${TAG} ${KEYS} region=us-east-2 endpoint=${cloud.url}`;
    assert.deepEqual(await lookUp(entry), ["127.0.1.1", "127.0.1.2", "127.0.1.3"]);
    assert.deepEqual(
      [...cloud.form].filter(([name]) => name.startsWith("Filter")).map(([, value]) => value),
      ["tag:role", "kv server", "instance-state-name", "running"],
    );
    assert.match(cloud.authorization, /Credential=ENTRYKEY\/\d{8}\/us-east-2\/ec2\/aws4_request/);
    assert.deepEqual(await lookUp(`${entry} addr_type=public_v4`), ["127.0.2.2", "127.0.2.3"]);
    assert.equal((await lookUp(`${entry} addr_type=public_v6`)).at(-1), "2001:db8::3");
    assert.equal(cloud.metadataRequests, 0);
  });

  it("uses the instance's region and role by default", async (t) => {
    const cloud = await startCloud(t);
    await lookUp(TAG, { env: { AWS_ENDPOINT_URL_EC2: cloud.url, AWS_REGION: "us-east-1" } });
    assert.match(cloud.authorization, /Credential=ROLEKEY\/\d{8}\/eu-west-3\//);
  });

  it("prefers the region of an ECS task and the keys in the environment", async (t) => {
    const cloud = await startCloud(t);
    const env = {
      ECS_CONTAINER_METADATA_URI_V4: `${cloud.url}/ecs`,
      AWS_ACCESS_KEY_ID: "ENVKEY",
      AWS_SECRET_ACCESS_KEY: "s",
    };
    await lookUp(`${TAG} endpoint=${cloud.url}`, { env });
    assert.match(cloud.authorization, /Credential=ENVKEY\/\d{8}\/sa-east-1\//);
  });

  it("leaves the metadata service alone if it is disabled", async (t) => {
    const cloud = await startCloud(t);
    const env = { AWS_EC2_METADATA_DISABLED: "true", AWS_ENDPOINT_URL: cloud.url };
    await assert.rejects(lookUp(TAG, { env }), /has no region.*DISABLED is true/);
    await assert.rejects(lookUp(`${TAG} region=us-east-2`, { env }), /Found no AWS credentials/);
    assert.equal(cloud.metadataRequests, 0);
  });

  for (const source of ["web identity", "web identity in a profile", "role in a profile"] as const)
    it(`reaches STS with the lookup's client and CA bundle for a ${source}`, async (t) => {
      const cloud = await startCloud(t);
      const files = { "/ca.pem": await startSts(t) };
      const token = writeTempFile(t, "jwt");
      const webProfile = `[default]\nrole_arn = ${ROLE_ARN}\nweb_identity_token_file = ${token}`;
      const profile = source === "role in a profile" ? ROLE_PROFILE : webProfile;
      const variables =
        source === "web identity"
          ? { AWS_WEB_IDENTITY_TOKEN_FILE: token, AWS_ROLE_ARN: ROLE_ARN }
          : { AWS_CONFIG_FILE: writeTempFile(t, profile) };
      const env = { ...setSdkVariables(t, variables), AWS_CA_BUNDLE: "/ca.pem" };
      await lookUp(`${TAG} region=us-east-2 endpoint=${cloud.url}`, { env, files });
      assert.match(cloud.authorization, /Credential=STSKEY\//);
    });

  it("uses the instance's role only if the default profile names no credentials", async (t) => {
    const cloud = await startCloud(t);
    const options = {
      env: { AWS_CA_BUNDLE: "/ca.pem" },
      files: { "/ca.pem": await startSts(t, 403) },
    };
    const entry = `${TAG} region=us-east-2 endpoint=${cloud.url}`;
    setSdkVariables(t, { AWS_CONFIG_FILE: writeTempFile(t, ROLE_PROFILE) });
    await assert.rejects(lookUp(entry, options), /no profile is usable/);
    assert.equal(cloud.metadataRequests, 0);
    setSdkVariables(t, { AWS_CONFIG_FILE: writeTempFile(t, "[default]\nregion = us-east-1") });
    await lookUp(entry, options);
    assert.match(cloud.authorization, /Credential=ROLEKEY\//);
  });

  it("derives the endpoint from the region's partition and the SDK's variables", async () => {
    const dualStack = { AWS_USE_DUALSTACK_ENDPOINT: "true" };
    const fips = { AWS_USE_FIPS_ENDPOINT: "true" };
    // This client sends nothing, and only reports the URL.
    const web = { request: ({ url }: { url: string }) => Promise.reject(new Error(url)) };
    for (const [region, env, host] of [
      ["us-east-2", {}, "ec2.us-east-2.amazonaws.com"],
      ["cn-north-1", {}, "ec2.cn-north-1.amazonaws.com.cn"],
      ["eusc-de-east-1", {}, "ec2.eusc-de-east-1.amazonaws.eu"],
      ["us-east-2", dualStack, "ec2.us-east-2.api.aws"],
      ["us-east-2", fips, "ec2-fips.us-east-2.amazonaws.com"],
      ["us-east-2", { ...dualStack, ...fips }, "ec2-fips.us-east-2.api.aws"],
      ["us-gov-west-1", fips, "ec2.us-gov-west-1.amazonaws.com"],
    ] as const)
      await assert.rejects(lookUp(`${TAG} ${KEYS} region=${region}`, { env, web }), {
        message: `https://${host}/`,
      });
  });

  it("reports the error of EC2 without the credentials that it repeats", async (t) => {
    const error = "<Code>AuthFailure</Code><Message>ENTRYKEY sent hunter3</Message>";
    const url = await serve(t, () => [
      401,
      `<Response><Errors><Error>${error}</Error></Errors></Response>`,
    ]);
    await assert.rejects(lookUp(`${TAG} ${KEYS} session_token=hunter3 region=a endpoint=${url}`), {
      message: "EC2 responded with status 401: AuthFailure: hidden sent hidden",
    });
  });

  it("rejects a response that is cut off or is no list of instances", async (t) => {
    const page = formatPage([1, 2]);
    for (const body of [
      "<html>Sign in</html>",
      "",
      page.slice(0, page.indexOf("</reservationSet>")),
    ]) {
      const url = await serve(t, () => [200, body]);
      await assert.rejects(lookUp(`${TAG} ${KEYS} region=a endpoint=${url}`), /not a list/);
    }
  });
});
