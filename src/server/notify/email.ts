import { hostname as getHostname } from "node:os";
import { unescape as percentDecode } from "node:querystring";
import { domainToASCII } from "node:url";
import { createTransport } from "nodemailer";
import { connectToHost, Deadline, loadSystemCas, realClock } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { waitForAbort } from "../../lib/util/async/abort.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { ReceiverSpec } from "../../model/index.ts";
import type { Delivery } from "./courier.ts";
import { DELIVERY_TIMEOUT_MS } from "./limits.ts";

const SUBMISSION_PORT = 587;
const TLS_SUBMISSION_PORT = 465;

/** Sends a plain-text email. Rejects only if `signal` aborts. */
export async function sendEmail(
  spec: ReceiverSpec,
  content: { readonly subject: string; readonly text: string },
  signal: AbortSignal,
): Promise<Delivery> {
  using deadline = new Deadline(realClock, DELIVERY_TIMEOUT_MS, signal);
  try {
    return await submit(spec, content, deadline.signal);
  } catch (error) {
    crashOnBug(error);
    if (signal.aborted) throw new KvorumError("unavailable", "canceled");
    const Response = deadline.hasExpired ? "timed out" : getErrorMessage(error);
    // A permanent failure after DATA is about the content.
    const { code, responseCode } = Object(error);
    return { Delivered: false, Response, isRefused: code === "EMESSAGE" && responseCode >= 500 };
  }
}

async function submit(
  { url, secret, from = "", to = [] }: ReceiverSpec,
  content: { readonly subject: string; readonly text: string },
  signal: AbortSignal,
): Promise<Delivery> {
  const { protocol, hostname, port: portText, username, password } = new URL(url);
  const secure = protocol === "smtps:";
  const host = hostname.replace(/^\[|\]$/g, "");
  const port = Number(portText) || (secure ? TLS_SUBMISSION_PORT : SUBMISSION_PORT);
  const ca = await loadSystemCas();
  // The socket is opened here, so that the end of a leadership term can close it.
  const socket = await connectToHost(host, port, { timeoutMs: DELIVERY_TIMEOUT_MS, signal });
  socket.on("error", () => undefined); // nodemailer reports the errors that matter
  const isLoopback = /^(127\.|::1$)/.test(socket.remoteAddress ?? "");
  const transport = createTransport({
    host,
    port,
    secure,
    connection: socket,
    // Some relays refuse a greeting that has no fully qualified name.
    name: getHostname().includes(".") ? getHostname() : domainToASCII(from.replace(/.*@/, "")),
    // A password never crosses a network unencrypted.
    requireTLS: username !== "" && !isLoopback,
    // A local relay needs no TLS, and often offers STARTTLS with a self-signed certificate.
    tls: { rejectUnauthorized: secure || !isLoopback, ...(ca.length > 0 && { ca: [...ca] }) },
    ...(username !== "" && {
      auth: { user: percentDecode(username), pass: secret ?? percentDecode(password) },
    }),
  });
  try {
    const headers = { "Auto-Submitted": "auto-generated" };
    const sending = transport.sendMail({ ...content, from, to: [...to], headers });
    const sent = await Promise.race([sending, waitForAbort(signal)]);
    if (sent === undefined) throw new KvorumError("unavailable", "canceled");
    if (sent.rejected.length === 0) return { Delivered: true, Response: sent.response };
    // A retry for some recipients would repeat the message for the others.
    const reason = sent.rejectedErrors?.[0]?.response;
    const Response = `${sent.response}, but refused ${sent.rejected.join(", ")}: ${reason}`;
    return { Delivered: true, Response, isPartial: true };
  } finally {
    socket.destroy();
  }
}
