import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { request } from "node:http";
import { connect, type TLSSocket } from "node:tls";
import {
  JOIN_REQUEST_TIMEOUT_MS,
  MAX_JOIN_RESPONSE_BYTES,
} from "../../../daemon/lifecycle/limits.ts";
import {
  createCsr,
  getCertificateDigest,
  type JoinToken,
  parseJoinToken,
} from "../../../lib/pki/index.ts";
import { connectToHost, describeDialError, parseAddress } from "../../../lib/platform/index.ts";
import { collectBytes } from "../../../lib/util/byte-collector.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type {
  EngineRequest,
  EngineResponse,
  NodeAdmissionRequest,
} from "../../../model/workload/index.ts";
import {
  checkDataPathAddress,
  DEFAULT_MANAGER_PORT,
  resolveManagerAddresses,
  splitManagerAddress,
} from "../addresses.ts";
import { SwarmRequestError } from "../errors.ts";
import { EngineRequestBody, logUnknownFields } from "../request-body.ts";
import type { SwarmNode } from "../swarm-node.ts";
import { parseAvailability } from "./init-settings.ts";
import type { SwarmJoinResponse } from "./join-response.ts";

/**
 * Handles `POST /swarm/join`: makes this agent a manager or worker of the token's cluster. Throws
 * `SwarmRequestError`.
 */
export async function joinSwarm(node: SwarmNode, request: EngineRequest): Promise<EngineResponse> {
  const body = new EngineRequestBody(request.body);
  logUnknownFields(node, "join", body);
  const { agent } = node;
  const addresses = resolveManagerAddresses({
    listen: body.text("ListenAddr"),
    advertise: body.text("AdvertiseAddr"),
    own: agent.config.advertiseAddr,
    interfaces: node.interfaces(),
  });
  checkDataPathAddress(body.text("DataPathAddr"), addresses.advertise, node.interfaces());
  const managers = body.texts("RemoteAddrs");
  if (managers.length === 0)
    throw new SwarmRequestError(400, "at least 1 RemoteAddr is required to join");
  const availability = parseAvailability(body);
  node.assertNotInSwarm();
  const rawToken = body.text("JoinToken");
  const token = parseJoinToken(rawToken);
  if (token === undefined && rawToken !== "")
    throw new SwarmRequestError(400, "invalid join token");
  const nodeInfo = {
    agentName: agent.name,
    agentId: agent.id,
    address: splitManagerAddress(addresses.advertise, "")[0],
    managerAddress: addresses.advertise,
    availability,
  };
  // Only the signing request is sent; the private key stays on this node.
  const { request: certificateRequest, key } = await createCsr();
  const grant = await tryManagers(managers, (address) =>
    requestJoin(address, token, { ...nodeInfo, certificateRequest }),
  );
  const { role, nodeId, datacenter, servers, gossipKey, signed, access } = grant;
  const identity = signed && { ...signed, key };
  const membership = {
    role,
    nodeId,
    datacenter,
    founds: false,
    servers,
    gossipKey,
    identity,
    access,
  };
  await node.change({
    state: { ...membership, ...addresses, availability },
    leaves: false,
  });
  await waitForAdmission(node);
  return { status: 200, body: undefined };
}

/** Tries each manager until one accepts the join. If all fail, throws the last error. */
async function tryManagers(
  managers: readonly string[],
  attempt: (address: string) => Promise<SwarmJoinResponse>,
): Promise<SwarmJoinResponse> {
  let lastError: unknown;
  for (const manager of managers) {
    const [host, port] = splitManagerAddress(manager, DEFAULT_MANAGER_PORT);
    try {
      return await attempt(`${host.includes(":") ? `[${host}]` : host}:${port}`);
    } catch (error) {
      lastError = error;
    }
  }
  throw lastError instanceof SwarmRequestError
    ? lastError
    : new SwarmRequestError(500, getErrorMessage(lastError));
}

async function waitForAdmission(node: SwarmNode): Promise<void> {
  try {
    await node.settled();
  } catch {
    // The join is not rolled back: the membership is already stored, and the agent keeps retrying
    // in the background.
    throw new SwarmRequestError(
      500,
      'Timeout was reached before node joined. The attempt to join the swarm will continue in the background. Use the "docker info" command to see the current swarm status of your node.',
    );
  }
}

/** The information that a joining node sends about itself. */
export interface JoinRequest extends Omit<NodeAdmissionRequest, "secret"> {
  /** A PKCS #10 signing request in PEM format. */
  readonly certificateRequest: string;
}

/**
 * Sends a join request to a manager. Before sending the join secret, it verifies the manager's CA
 * against the digest in the join token. If there is no token, it sends the request without a
 * secret, and the manager rejects it. Throws `SwarmRequestError` with Docker's message.
 */
export async function requestJoin(
  address: string,
  token: JoinToken | undefined,
  joinRequest: JoinRequest,
): Promise<SwarmJoinResponse> {
  const socket = await dial(address);
  try {
    if (token !== undefined) verifyManagerCa(socket, token);
    const requestBody = JSON.stringify({ ...joinRequest, secret: token?.secret ?? "" });
    const { status, text } = await post(socket, requestBody);
    if (status === 200) return JSON.parse(text) as SwarmJoinResponse;
    throw toJoinError(text);
  } finally {
    socket.destroy();
  }
}

async function dial(address: string): Promise<TLSSocket> {
  const { host, port } = parseAddress(address);
  try {
    const tcp = await connectToHost(host, port, { timeoutMs: JOIN_REQUEST_TIMEOUT_MS });
    // Skip the standard certificate verification. `verifyManagerCa` later verifies the peer against
    // the CA that the join token identifies.
    const socket = connect({ socket: tcp, rejectUnauthorized: false });
    socket.setTimeout(JOIN_REQUEST_TIMEOUT_MS, () =>
      socket.destroy(Object.assign(new Error("timeout"), { code: "ETIMEDOUT" })),
    );
    await once(socket, "secureConnect");
    return socket;
  } catch (error) {
    const cause = describeDialError(error, address);
    throw new SwarmRequestError(
      500,
      `rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing ${cause}"`,
    );
  }
}

/**
 * Verifies that the manager's certificate is signed by the CA in the token. The handshake has
 * already proved that the manager holds its key.
 */
function verifyManagerCa(socket: TLSSocket, { digest }: JoinToken): void {
  const own = socket.getPeerCertificate(true);
  const ca = own.issuerCertificate;
  const caCertificate = ca === undefined ? undefined : new X509Certificate(ca.raw);
  if (
    caCertificate === undefined ||
    getCertificateDigest(ca.raw) !== digest ||
    !new X509Certificate(own.raw).verify(caCertificate.publicKey)
  )
    throw new SwarmRequestError(500, `remote CA does not match fingerprint. Expected: ${digest}`);
}

function post(
  socket: TLSSocket,
  body: string,
): Promise<{ readonly status: number; readonly text: string }> {
  return new Promise((resolve, reject) => {
    const httpRequest = request({
      createConnection: () => socket,
      method: "POST",
      path: "/join",
      headers: { Host: "manager", "Content-Length": Buffer.byteLength(body) },
    });
    const fail = (): void =>
      reject(
        new SwarmRequestError(500, "rpc error: code = Unavailable desc = transport is closing"),
      );
    socket.once("timeout", fail);
    httpRequest.on("error", fail);
    httpRequest.on("response", (response) => {
      const tooLarge = (): SwarmRequestError =>
        new SwarmRequestError(
          500,
          `The manager's response exceeds ${MAX_JOIN_RESPONSE_BYTES} bytes`,
        );
      collectBytes(response, MAX_JOIN_RESPONSE_BYTES, tooLarge).then(
        (bytes) => resolve({ status: response.statusCode ?? 0, text: bytes.toString("utf8") }),
        (error: unknown) => (error instanceof SwarmRequestError ? reject(error) : fail()),
      );
    });
    httpRequest.end(body);
  });
}

function toJoinError(text: string): SwarmRequestError {
  const { code, message } = JSON.parse(text) as { readonly code: string; readonly message: string };
  const grpc =
    code === "permission-denied"
      ? "InvalidArgument"
      : code === "no-leader" || code === "unavailable" || code === "timeout"
        ? "Unavailable"
        : "Unknown";
  return new SwarmRequestError(500, `rpc error: code = ${grpc} desc = ${message}`);
}
