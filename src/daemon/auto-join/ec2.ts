// Implements `provider=aws` with the DescribeInstances action of the EC2 Query API.
import {
  type AwsCredentials,
  createVariableReader,
  readCaBundle,
  sdk,
  selectCredentials,
  type VariableReader,
} from "../../lib/aws/index.ts";
import { getOutboundIdentity, type TlsIdentity } from "../../lib/platform/dial/index.ts";
import { raceWithAbortSignal } from "../../lib/util/async/abort.ts";
import { KvorumError, wrapError } from "../../lib/util/errors.ts";
import { asJsonObject, asString, isJsonArray, type JsonValue } from "../../lib/util/json.ts";
import type { AwsLookup } from "../config/index.ts";
import { findOwnRegion } from "./aws-region.ts";
import { type LookupContext, PAGE_SIZE } from "./context.ts";
import { createStatusError, sendRequest } from "./http.ts";
import { createRequestHandler, type SdkRequestHandler } from "./sdk-requests.ts";

/** Where an instance's element has each type of address. */
const ADDRESS_PATHS: Readonly<Record<AwsLookup["addressType"], string>> = {
  private_v4: "privateIpAddress",
  public_v4: "ipAddress",
  public_v6: "networkInterfaceSet/item/ipv6AddressesSet/item/ipv6Address",
};

interface Ec2Endpoint {
  readonly url: URL;
  readonly region: string;
  readonly credentials: AwsCredentials;
  readonly identity: TlsIdentity;
}

/** Returns the addresses of the running instances that have the tag. */
export async function listInstanceAddresses(
  lookup: AwsLookup,
  context: LookupContext,
): Promise<readonly string[]> {
  const endpoint = await resolveEndpoint(lookup, context);
  const path = `reservationSet/item/instancesSet/item/${ADDRESS_PATHS[lookup.addressType]}`;
  const addresses: string[] = [];
  let nextToken = "";
  do {
    const query = new URLSearchParams({
      Action: "DescribeInstances",
      Version: "2016-11-15",
      "Filter.1.Name": `tag:${lookup.tagKey}`,
      "Filter.1.Value.1": lookup.tagValue,
      "Filter.2.Name": "instance-state-name",
      "Filter.2.Value.1": "running",
      MaxResults: String(PAGE_SIZE),
      ...(nextToken !== "" && { NextToken: nextToken }),
    });
    const page = await describeInstances(endpoint, query.toString(), context);
    addresses.push(...selectTexts(page, path));
    nextToken = selectTexts(page, "nextToken")[0] ?? "";
  } while (nextToken !== "");
  return addresses;
}

async function resolveEndpoint(lookup: AwsLookup, context: LookupContext): Promise<Ec2Endpoint> {
  const read = createVariableReader(context.env);
  const region =
    lookup.region ||
    (await findOwnRegion(read, context).catch((error: unknown) => {
      throw wrapError(
        "unavailable",
        "The entry has no region, and the instance's is unknown",
        error,
      );
    }));
  if (!/^[a-z0-9-]+$/.test(region)) throw new KvorumError("config", "The region is invalid");
  const url =
    lookup.endpoint ||
    read("AWS_ENDPOINT_URL_EC2") ||
    read("AWS_ENDPOINT_URL") ||
    getRegionalHost(region, read);
  const absolute = url.includes("://") ? url : `https://${url}`;
  if (!/^https?:/i.test(absolute) || !URL.canParse(absolute))
    throw new KvorumError("config", "The endpoint must be an http:// or https:// URL");
  const identity = getOutboundIdentity(await readCaBundle(read, context.files));
  const loading = loadCredentials(lookup, read, region, createRequestHandler(identity, context));
  // The SDK's credential providers cannot be canceled.
  const credentials = await raceWithAbortSignal(loading, context.signal);
  return { url: new URL(absolute), region, identity, credentials };
}

function getRegionalHost(region: string, read: VariableReader): string {
  const isSet = (name: string): boolean => read(name).toLowerCase() === "true";
  const { name, dnsSuffix, dualStackDnsSuffix } = sdk.partition(region);
  const isDualStack = isSet("AWS_USE_DUALSTACK_ENDPOINT");
  // In GovCloud, the ordinary IPv4 endpoint is the one for FIPS.
  const isFipsHost = isSet("AWS_USE_FIPS_ENDPOINT") && (isDualStack || name !== "aws-us-gov");
  const domain = isDualStack ? dualStackDnsSuffix : dnsSuffix;
  return `${isFipsHost ? "ec2-fips" : "ec2"}.${region}.${domain}`;
}

async function loadCredentials(
  { accessKeyId, secretAccessKey, sessionToken }: AwsLookup,
  read: VariableReader,
  region: string,
  requestHandler: SdkRequestHandler,
): Promise<AwsCredentials> {
  if (accessKeyId !== "")
    return { accessKeyId, secretAccessKey, ...(sessionToken !== "" && { sessionToken }) };
  try {
    const source = selectCredentials(read, region, { fallsBackToInstance: true });
    const callerClientConfig = { region: async () => region, requestHandler };
    return typeof source === "function" ? await source({ callerClientConfig }) : source;
  } catch (error) {
    throw wrapError("config", "Found no AWS credentials", error);
  }
}

/** Sends a signed request, and returns the root element of the response. */
async function describeInstances(
  { url, region, credentials, identity }: Ec2Endpoint,
  form: string,
  context: LookupContext,
): Promise<JsonValue> {
  const body = Buffer.from(form);
  const signer = new sdk.SignatureV4({ service: "ec2", region, credentials, sha256: sdk.Sha256 });
  const { headers } = await signer.sign({
    method: "POST",
    protocol: url.protocol,
    hostname: url.hostname,
    path: url.pathname,
    headers: {
      host: url.host,
      "content-type": "application/x-www-form-urlencoded; charset=utf-8",
      "content-length": String(body.length),
    },
    body,
  });
  const { status, text } = await sendRequest(
    {
      method: "POST",
      url: url.origin + url.pathname,
      headers: Object.entries(headers),
      body,
      identity,
    },
    context,
  );
  const document = parseXml(text);
  if (status !== 200) {
    const [root = {}] = Object.values(asJsonObject(document));
    const parts = ["Code", "Message"].flatMap((name) => selectTexts(root, `Errors/Error/${name}`));
    const secrets = [
      credentials.sessionToken,
      credentials.secretAccessKey,
      credentials.accessKeyId,
    ];
    throw createStatusError("EC2", { status, reason: parts.join(": ") }, secrets);
  }
  const page = asJsonObject(document)["DescribeInstancesResponse"];
  if (page === undefined)
    throw new KvorumError("unavailable", "The response of EC2 is not a list of instances");
  return page;
}

function parseXml(text: string): JsonValue {
  try {
    return sdk.parseXML(text);
  } catch {
    return {}; // The caller reports the status, or the missing element.
  }
}

/** Returns the non-empty texts of the elements at a path such as `a/b`. */
function selectTexts(root: JsonValue, path: string): readonly string[] {
  let elements: readonly JsonValue[] = [root];
  for (const name of path.split("/"))
    elements = elements.flatMap((element) => {
      // The parser returns a list only for an element that is repeated.
      const children = asJsonObject(element)[name] ?? [];
      return isJsonArray(children) ? children : [children];
    });
  return elements.map((element) => asString(element).trim()).filter((text) => text !== "");
}
