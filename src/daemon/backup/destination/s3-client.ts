// Configures the S3 client from the standard AWS variables. The SDK's defaults for the region and
// the credentials would query the instance metadata service, so both are always set here.
import type { S3Client, S3ClientConfig } from "@aws-sdk/client-s3";
import {
  createVariableReader,
  readCaBundle,
  sdk,
  selectCredentials,
  type VariableReader,
} from "../../../lib/aws/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { DestinationOptions } from "./interfaces.ts";

const DEFAULT_REGION = "us-east-1";

/**
 * Creates the client on first use, so that an invalid variable fails the backup and not the server.
 * A client keeps credentials without an expiry forever, so only a new one reads their file again.
 */
export class S3ClientCache {
  readonly #options: DestinationOptions;
  #current: { readonly client: S3Client; readonly ca: string | undefined } | undefined;
  #isValid = false;

  constructor(options: DestinationOptions) {
    this.#options = options;
  }

  /** Returns the client. Rejects with code `config` if a variable is invalid. */
  async get(): Promise<S3Client> {
    if (this.#isValid && this.#current !== undefined) return this.#current.client;
    const { env = {}, platform } = this.#options;
    const read = createVariableReader(env);
    const ca = await readCaBundle(read, platform.files);
    // The new client takes over the connections, because other requests may be using them.
    const previous = this.#current;
    const handler = previous?.ca === ca ? previous?.client.config.requestHandler : undefined;
    if (handler === undefined) previous?.client.destroy();
    const client = createS3Client(
      read,
      handler ?? (ca === undefined ? {} : { httpsAgent: { ca } }),
    );
    this.#current = { client, ca };
    this.#isValid = true;
    return client;
  }

  /** Makes the next request read the credentials, the profile and the CA bundle again. */
  invalidate(): void {
    this.#isValid = false;
  }
}

function createS3Client(
  read: VariableReader,
  requestHandler: NonNullable<S3ClientConfig["requestHandler"]>,
): S3Client {
  const endpoint = read("AWS_ENDPOINT_URL_S3") || read("AWS_ENDPOINT_URL");
  if (endpoint !== "" && !(/^https?:\/\//i.test(endpoint) && URL.canParse(endpoint)))
    throw new KvorumError("config", "AWS_ENDPOINT_URL must be an http:// or https:// URL");
  const pathStyle = read("AWS_S3_FORCE_PATH_STYLE").toLowerCase();
  if (!["", "true", "1", "false", "0"].includes(pathStyle))
    throw new KvorumError("config", "AWS_S3_FORCE_PATH_STYLE must be true or false");
  const forcePathStyle = pathStyle !== "false" && pathStyle !== "0";
  const region = read("AWS_REGION") || read("AWS_DEFAULT_REGION") || DEFAULT_REGION;
  const client = new sdk.S3Client({
    region,
    credentials: selectCredentials(read, region),
    defaultsMode: "standard",
    followRegionRedirects: true,
    // Many compatible servers reject the newer checksums. Uploads carry Content-MD5 instead.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    ...(endpoint !== "" && { endpoint, forcePathStyle }),
    requestHandler,
  });
  // The signature covers Content-MD5. Hashing a whole part again would block the event loop.
  client.middlewareStack.add(
    (next) => (args) => {
      const { headers } = args.request as { headers: Record<string, string> };
      if ("content-md5" in headers) headers["x-amz-content-sha256"] = "UNSIGNED-PAYLOAD";
      return next(args);
    },
    { step: "build" },
  );
  return client;
}
