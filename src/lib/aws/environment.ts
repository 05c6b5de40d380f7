// Reads the standard AWS variables.

import type { FileSystem } from "../platform/index.ts";
import { decodeText } from "../util/encoding/text-file.ts";
import { KvorumError, wrapError } from "../util/errors.ts";
import { sdk } from "./sdk.ts";

/** Returns a variable without surrounding white space, or an empty string if it is unset. */
export type VariableReader = (name: string) => string;

export interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/** The settings of the client that needs credentials. Requests to STS use its request handler. */
type CredentialCaller = Parameters<ReturnType<typeof sdk.fromIni>>[0];

/** Matches the keys with which a profile names its credentials. */
const CREDENTIAL_KEY =
  /^(aws_.*key|credential_|login_|role_arn$|source_profile$|sso_|web_identity_)/;

export function createVariableReader(
  env: Readonly<Record<string, string | undefined>>,
): VariableReader {
  return (name) => env[name]?.trim() ?? "";
}

/** Returns the PEM text of `AWS_CA_BUNDLE`, if set. Rejects with code `config` if it is missing. */
export async function readCaBundle(
  read: VariableReader,
  files: Pick<FileSystem, "read">,
): Promise<string | undefined> {
  const path = read("AWS_CA_BUNDLE");
  if (path === "") return undefined;
  const content = await files.read(path);
  if (content === undefined)
    throw new KvorumError("config", `AWS_CA_BUNDLE "${path}" does not exist`);
  return decodeText(content, path, { lossy: true });
}

/**
 * Returns the credentials in the variables, or a function that fetches them from the first source
 * that is set. With `fallsBackToInstance`, the instance's role is the last source unless
 * `AWS_EC2_METADATA_DISABLED` forbids it. A source that fails is never replaced by the next, which
 * may belong to another account. Throws an error with code `config` for half a key pair.
 */
export function selectCredentials(
  read: VariableReader,
  region: string,
  { fallsBackToInstance = false } = {},
): AwsCredentials | ((caller?: CredentialCaller) => Promise<AwsCredentials>) {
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
  const metadataDisabled = read("AWS_EC2_METADATA_DISABLED").toLowerCase();
  if (metadataDisabled === "false") return sdk.fromInstanceMetadata();
  const usesInstance =
    fallsBackToInstance && metadataDisabled !== "true" && read("AWS_PROFILE") === "";
  const readProfile = sdk.fromIni({ clientConfig, ignoreCache: true });
  return async (caller) => {
    if (usesInstance && !(await hasDefaultCredentials())) return readInstanceRole();
    return readProfile(caller).catch((error: unknown) => {
      throw wrapError("config", "AWS_ACCESS_KEY_ID is not set, and no profile is usable", error);
    });
  };
}

async function hasDefaultCredentials(): Promise<boolean> {
  const profiles = await sdk.parseKnownFiles({ ignoreCache: true });
  return Object.keys(profiles["default"] ?? {}).some((key) => CREDENTIAL_KEY.test(key));
}

function readInstanceRole(): Promise<AwsCredentials> {
  const context =
    "AWS_ACCESS_KEY_ID and a profile are not set, and the instance's role is unusable";
  const readRole = sdk.fromInstanceMetadata();
  return readRole().catch((error: unknown) => {
    throw wrapError("config", context, error);
  });
}
