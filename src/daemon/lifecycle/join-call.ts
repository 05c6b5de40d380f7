import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { request } from "node:http";
import { connect, type TLSSocket } from "node:tls";
import { digestOf, type JoinToken } from "../../lib/pki/index.ts";
import { connectTo, dialFault, parseAddress } from "../../lib/platform/index.ts";
import { collectBytes } from "../../lib/util/byte-collector.ts";
import type { Admission } from "../../model/index.ts";
import type { JoinGrant } from "./join-grant.ts";
import { MAX_JOIN_RESPONSE_BYTES, REQUEST_MS } from "./limits.ts";
import { Refusal } from "./refusal.ts";

/** What a newcomer tells of itself. */
export interface JoinRequest extends Omit<Admission, "secret"> {
  /** PKCS #10, as PEM. */
  readonly certificateRequest: string;
}

/**
 * Asks a manager to be taken in. The secret is sent only to who shows the authority that the token names. Throws `Refusal` in Docker's words.
 * No `token`: the other end is asked all the same, and refuses.
 */
export async function askToJoin(address: string, token: JoinToken | undefined, about: JoinRequest): Promise<JoinGrant> {
  const socket = await dial(address);
  try {
    if (token !== undefined) checkAuthority(socket, token);
    const { status, text } = await post(socket, JSON.stringify({ ...about, secret: token?.secret ?? "" }));
    if (status === 200) return JSON.parse(text) as JoinGrant;
    throw refusalOf(text);
  } finally {
    socket.destroy();
  }
}

async function dial(address: string): Promise<TLSSocket> {
  const { host, port } = parseAddress(address);
  try {
    const tcp = await connectTo(host, port, { timeoutMs: REQUEST_MS });
    // The join token names the CA to trust, so `checkAuthority` verifies the peer instead.
    const socket = connect({ socket: tcp, rejectUnauthorized: false });
    socket.setTimeout(REQUEST_MS, () => socket.destroy(Object.assign(new Error("timeout"), { code: "ETIMEDOUT" })));
    await once(socket, "secureConnect");
    return socket;
  } catch (error) {
    const cause = dialFault(error, address);
    throw new Refusal(500, `rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing ${cause}"`);
  }
}

/** The other end has proved that it has the key of its own certificate; that one must be signed by the authority of the token. */
function checkAuthority(socket: TLSSocket, { digest }: JoinToken): void {
  const own = socket.getPeerCertificate(true);
  const authority = own.issuerCertificate;
  const shown = authority === undefined ? undefined : new X509Certificate(authority.raw);
  if (shown === undefined || digestOf(authority.raw) !== digest || !new X509Certificate(own.raw).verify(shown.publicKey))
    throw new Refusal(500, `remote CA does not match fingerprint. Expected: ${digest}`);
}

function post(socket: TLSSocket, body: string): Promise<{ readonly status: number; readonly text: string }> {
  return new Promise((resolve, reject) => {
    const asked = request({
      createConnection: () => socket,
      method: "POST",
      path: "/join",
      headers: { Host: "manager", "Content-Length": Buffer.byteLength(body) },
    });
    const fail = (): void => reject(new Refusal(500, "rpc error: code = Unavailable desc = transport is closing"));
    socket.once("timeout", fail);
    asked.on("error", fail);
    asked.on("response", (answered) => {
      const tooLarge = (): Refusal => new Refusal(500, `The manager's response exceeds ${MAX_JOIN_RESPONSE_BYTES} bytes`);
      collectBytes(answered, MAX_JOIN_RESPONSE_BYTES, tooLarge).then(
        (bytes) => resolve({ status: answered.statusCode ?? 0, text: bytes.toString("utf8") }),
        (error: unknown) => (error instanceof Refusal ? reject(error) : fail()),
      );
    });
    asked.end(body);
  });
}

function refusalOf(text: string): Refusal {
  const { code, message } = JSON.parse(text) as { readonly code: string; readonly message: string };
  const grpc =
    code === "permission-denied" ? "InvalidArgument" : code === "no-leader" || code === "unavailable" || code === "timeout" ? "Unavailable" : "Unknown";
  return new Refusal(500, `rpc error: code = ${grpc} desc = ${message}`);
}
