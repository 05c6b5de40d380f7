// Finds the Kubernetes API server and its credentials, in a kubeconfig or in the agent's own pod.

import { delimiter, dirname, join, resolve } from "node:path";
import { parseDocument } from "yaml";
import { formatAddress, type TlsIdentity } from "../../lib/platform/index.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { ignoreOperationalError, KvorumError } from "../../lib/util/errors.ts";
import {
  asJsonObject,
  asJsonObjects,
  asString,
  asStrings,
  type JsonObject,
} from "../../lib/util/json.ts";
import { runCommand } from "./command.ts";
import type { LookupContext } from "./context.ts";
import { parseJsonObject } from "./http.ts";

const SERVICE_ACCOUNT_DIRECTORY = "/var/run/secrets/kubernetes.io/serviceaccount";

export interface ApiServerAccess {
  readonly server: string;
  /** The bearer token, or empty for none. */
  readonly token: string;
  readonly identity: TlsIdentity;
  readonly skipVerify: boolean;
}

/** A kubeconfig or a part of it, and the directory against which its paths are resolved. */
interface Section {
  readonly fields: JsonObject;
  readonly directory: string;
}

interface Credentials {
  readonly token: string;
  readonly cert: Buffer | undefined;
  readonly key: Buffer | undefined;
}

/**
 * Reads the kubeconfig at `path`. If `path` is empty, reads those in `KUBECONFIG` or else the one in
 * the home directory. Without a current context, uses the pod's service account. Nothing is cached,
 * because tokens rotate. Rejects with code `config`.
 */
export async function loadApiServerAccess(
  path: string,
  context: LookupContext,
): Promise<ApiServerAccess> {
  const configs = await readKubeconfigs(path, context);
  const current = configs.map(({ fields }) => asString(fields["current-context"])).find(Boolean);
  if (current === undefined && configs.length > 0 && !context.env["KUBERNETES_SERVICE_HOST"])
    throw new KvorumError("config", "The kubeconfig has no current-context");
  const { cluster, user } =
    current === undefined ? describeServiceAccount(context) : selectContext(configs, current);
  const server = asString(cluster.fields["server"]);
  const ca = await readPem(cluster, "certificate-authority", context);
  const { token, cert, key } = await loadCredentials(user, context);
  // Node's error for an invalid header does not say where the value came from.
  if (!/^[!-~]*$/.test(token)) throw new KvorumError("config", "The Kubernetes token is invalid");
  return {
    server,
    // Like kubectl, send no credentials without TLS.
    token: /^https:/i.test(server) ? token : "",
    skipVerify: cluster.fields["insecure-skip-tls-verify"] === true,
    identity: {
      authorities: ca === undefined ? [] : [ca],
      own: cert === undefined || key === undefined ? undefined : { cert, key },
      serverName: asString(cluster.fields["tls-server-name"]),
      minVersion: "TLSv1.2",
    },
  };
}

async function readKubeconfigs(path: string, context: LookupContext): Promise<readonly Section[]> {
  if (path !== "") return [parseKubeconfig(path, await readFile(path, context))];
  const { KUBECONFIG: listed, HOME: home, KUBERNETES_SERVICE_HOST: podServer } = context.env;
  const defaults = home ? [join(home, ".kube", "config")] : [];
  // A pod's `HOME` can be that of another user, such as root.
  const skipUnreadable = (error: unknown): undefined => {
    if (listed || !podServer) throw error;
    return ignoreOperationalError(error);
  };
  const configs: Section[] = [];
  for (const candidate of listed ? listed.split(delimiter) : defaults) {
    if (candidate === "") continue;
    const content = await context.files.read(candidate).catch(skipUnreadable);
    if (content !== undefined) configs.push(parseKubeconfig(candidate, content));
  }
  return configs;
}

function parseKubeconfig(path: string, content: Buffer): Section {
  const document = parseDocument(decodeText(content, path));
  const [error] = document.errors;
  // The parser's message quotes the line, which may hold a token.
  if (error !== undefined)
    throw new KvorumError("config", `${path} has invalid YAML in line ${error.linePos?.[0].line}`);
  return { fields: asJsonObject(document.toJS()), directory: dirname(path) };
}

type ClusterAndUser = Readonly<Record<"cluster" | "user", Section>>;

/** Among several kubeconfigs, the first one that defines a name wins. */
function selectContext(configs: readonly Section[], current: string): ClusterAndUser {
  const find = (kind: string, name: string): Section => {
    for (const { fields, directory } of configs) {
      const found = asJsonObjects(fields[`${kind}s`]).find((item) => item["name"] === name);
      if (found !== undefined) return { fields: asJsonObject(found[kind]), directory };
    }
    throw new KvorumError("config", `The kubeconfig has no ${kind} ${JSON.stringify(name)}`);
  };
  const { cluster, user } = find("context", current).fields;
  return {
    cluster: find("cluster", asString(cluster)),
    user: user ? find("user", asString(user)) : { fields: {}, directory: "" },
  };
}

function describeServiceAccount({ env }: LookupContext): ClusterAndUser {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = env;
  if (!host || !port)
    throw new KvorumError(
      "config",
      "Found no kubeconfig, and the agent does not run in a pod. Add kubeconfig=PATH to the entry",
    );
  const server = `https://${formatAddress(host, Number(port))}`;
  const directory = SERVICE_ACCOUNT_DIRECTORY;
  return {
    cluster: { fields: { server, "certificate-authority": "ca.crt" }, directory },
    user: { fields: { tokenFile: "token" }, directory },
  };
}

async function loadCredentials(user: Section, context: LookupContext): Promise<Credentials> {
  const { fields, directory } = user;
  const unsupported = ["auth-provider", "username"].find((name) => fields[name]);
  if (unsupported !== undefined)
    throw new KvorumError(
      "config",
      `The kubeconfig's ${unsupported} is not supported. Use a token, a client certificate or exec`,
    );
  if (fields["exec"])
    return runCredentialPlugin({ fields: asJsonObject(fields["exec"]), directory }, context);
  const tokenFile = asString(fields["tokenFile"]);
  const token =
    tokenFile === ""
      ? asString(fields["token"])
      : decodeText(await readFile(resolve(directory, tokenFile), context), tokenFile);
  return {
    token: token.trim(),
    cert: await readPem(user, "client-certificate", context),
    key: await readPem(user, "client-key", context),
  };
}

/** Runs a program that prints an ExecCredential, as the kubeconfigs of EKS, GKE and AKS require. */
async function runCredentialPlugin(
  { fields, directory }: Section,
  context: LookupContext,
): Promise<Credentials> {
  const name = asString(fields["command"]);
  const program = name.includes("/") ? resolve(directory, name) : name;
  const variables = asJsonObjects(fields["env"]).map((variable) => [
    asString(variable["name"]),
    asString(variable["value"]),
  ]);
  const { apiVersion } = fields;
  const request = { apiVersion, kind: "ExecCredential", spec: { interactive: false } };
  const env = { ...Object.fromEntries(variables), KUBERNETES_EXEC_INFO: JSON.stringify(request) };
  const output = await runCommand([program, ...asStrings(fields["args"])], env, context);
  const { token, clientCertificateData, clientKeyData } = asJsonObject(
    parseJsonObject(output)?.["status"],
  );
  const [cert, key] = [clientCertificateData, clientKeyData].map((pem) =>
    pem ? Buffer.from(asString(pem)) : undefined,
  );
  if (!token && cert === undefined)
    throw new KvorumError("config", `${program} printed no ExecCredential`);
  return { token: asString(token), cert, key };
}

/** Reads PEM data from the base64 field `NAME-data`, or else from the path in the field `NAME`. */
async function readPem(
  { fields, directory }: Section,
  name: string,
  context: LookupContext,
): Promise<Buffer | undefined> {
  const data = asString(fields[`${name}-data`]);
  if (data !== "") return Buffer.from(data, "base64");
  const path = asString(fields[name]);
  if (path === "") return undefined;
  const content = await readFile(resolve(directory, path), context);
  return Buffer.from(decodeText(content, path, { lossy: true }));
}

async function readFile(path: string, { files }: LookupContext): Promise<Buffer> {
  const content = await files.read(path);
  if (content === undefined) throw new KvorumError("config", `${path} does not exist`);
  return content;
}
