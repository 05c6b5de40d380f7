import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { request } from "node:http";
import { connect, type TLSSocket } from "node:tls";
import { getCertificateDigest, type JoinToken } from "../../../lib/pki/index.ts";
import { connectToHost, describeDialError, parseAddress } from "../../../lib/platform/index.ts";
import { collectBytes } from "../../../lib/util/byte-collector.ts";
import type { NodeAdmissionRequest } from "../../../model/workload/index.ts";
import { SwarmRequestError } from "../errors.ts";
import { JOIN_REQUEST_TIMEOUT_MS, MAX_JOIN_RESPONSE_BYTES } from "../limits.ts";
import type { SwarmJoinResponse } from "./join-response.ts";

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
    const { status, text } = await post(
      socket,
      JSON.stringify({ ...joinRequest, secret: token?.secret ?? "" }),
    );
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
