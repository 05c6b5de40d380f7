import { sdk, type VariableReader } from "../../lib/aws/index.ts";
import { ignoreOperationalError, KvorumError } from "../../lib/util/errors.ts";
import { asString } from "../../lib/util/json.ts";
import type { LookupContext } from "./context.ts";
import { createStatusError, parseJsonObject, sendRequest } from "./http.ts";

/** A metadata service is on the local link, and must not be reached through a proxy. */
const METADATA_OPTIONS = { timeoutMs: 2_000, direct: { namespace: undefined } };

/** Returns the region of the ECS task or EC2 instance that this process runs in. */
export async function findOwnRegion(read: VariableReader, context: LookupContext): Promise<string> {
  const taskMetadata = read("ECS_CONTAINER_METADATA_URI_V4");
  if (taskMetadata !== "") {
    const arn = await readField(`${taskMetadata}/task`, [], "TaskARN", context);
    return arn.split(":")[3] ?? "";
  }
  if (read("AWS_EC2_METADATA_DISABLED").toLowerCase() === "true")
    throw new KvorumError("config", "AWS_EC2_METADATA_DISABLED is true");
  const { protocol, hostname, port } = await sdk.getInstanceMetadataEndpoint();
  const base = `${protocol}//${hostname}${port === undefined ? "" : `:${port}`}/latest`;
  const url = `${base}/dynamic/instance-identity/document`;
  return readField(url, await requestSessionHeaders(base, context), "region", context);
}

type Headers = readonly (readonly [name: string, value: string])[];

/** Returns the token of an IMDSv2 session, or no header if only IMDSv1 may be reachable. */
async function requestSessionHeaders(base: string, context: LookupContext): Promise<Headers> {
  const headers: Headers = [
    ["X-aws-ec2-metadata-token-ttl-seconds", "60"],
    ["Content-Length", "0"],
  ];
  const request = { method: "PUT", url: `${base}/api/token`, headers, ...METADATA_OPTIONS };
  // The instance's hop limit can drop this response on its way to a container.
  const response = await sendRequest(request, context).catch(ignoreOperationalError);
  return response?.status === 200 ? [["X-aws-ec2-metadata-token", response.text.trim()]] : [];
}

async function readField(
  url: string,
  headers: Headers,
  field: string,
  context: LookupContext,
): Promise<string> {
  const request = { method: "GET", url, headers, ...METADATA_OPTIONS };
  const { status, text } = await sendRequest(request, context);
  if (status !== 200) throw createStatusError("The metadata service", { status, reason: "" }, []);
  const value = asString(parseJsonObject(text)?.[field]);
  if (value === "") throw new KvorumError("unavailable", `The metadata has no ${field}`);
  return value;
}
