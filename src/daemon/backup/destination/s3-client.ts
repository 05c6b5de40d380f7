// Configures the S3 client from the standard AWS variables. The SDK's defaults for the region and
// the credentials would query the instance metadata service, so both are always set here.
import type { S3Client, S3ClientConfig } from "@aws-sdk/client-s3";
import { KvorumError, wrapError } from "../../../lib/util/errors.ts";
import type { DestinationOptions } from "./interfaces.ts";
import { sdk } from "./s3-sdk.ts";

const DEFAULT_REGION = "us-east-1";

/** Returns a variable without surrounding white space, or an empty string if it is unset. */
type VariableReader = (name: string) => string;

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
    const read: VariableReader = (name) => env[name]?.trim() ?? "";
    const caPath = read("AWS_CA_BUNDLE");
    const ca = caPath === "" ? undefined : (await platform.files.read(caPath))?.toString();
    if (caPath !== "" && ca === undefined)
      throw new KvorumError("config", `AWS_CA_BUNDLE "${caPath}" does not exist`);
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

function selectCredentials(
  read: VariableReader,
  region: string,
): NonNullable<S3ClientConfig["credentials"]> {
  const accessKeyId = read("AWS_ACCESS_KEY_ID");
  const secretAccessKey = read("AWS_SECRET_ACCESS_KEY");
  const sessionToken = read("AWS_SESSION_TOKEN");
  if ((accessKeyId === "") !== (secretAccessKey === ""))
    throw new KvorumError("config", "set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  if (accessKeyId !== "")
    return { accessKeyId, secretAccessKey, ...(sessionToken !== "" && { sessionToken }) };
  const clientConfig = { region };
  if (read("AWS_WEB_IDENTITY_TOKEN_FILE") !== "") return sdk.fromTokenFile({ clientConfig });
  if (read("AWS_CONTAINER_CREDENTIALS_FULL_URI") || read("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"))
    return sdk.fromHttp({});
  if (read("AWS_EC2_METADATA_DISABLED").toLowerCase() === "false")
    return sdk.fromInstanceMetadata();
  const readProfile = sdk.fromIni({ clientConfig, ignoreCache: true });
  return () =>
    readProfile().catch((error: unknown) => {
      throw wrapError("config", "AWS_ACCESS_KEY_ID is not set, and no profile is usable", error);
    });
}
