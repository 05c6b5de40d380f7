import { unescape as percentDecode } from "node:querystring";
import { createTransport } from "nodemailer";
import { connectToHost, Deadline, loadSystemCas, realClock } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { waitForAbort } from "../../lib/util/async/abort.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { DeliveryResult, ReceiverSpec } from "../../model/index.ts";
import { DELIVERY_TIMEOUT_MS } from "./limits.ts";

const SUBMISSION_PORT = 587;
const TLS_SUBMISSION_PORT = 465;

/** Sends a plain-text email. Rejects with code `unavailable` unless the server accepts it. */
export async function sendEmail(
  spec: ReceiverSpec,
  content: { readonly subject: string; readonly text: string },
  signal: AbortSignal,
): Promise<DeliveryResult> {
  using deadline = new Deadline(realClock, DELIVERY_TIMEOUT_MS, signal);
  try {
    return await submit(spec, content, deadline.signal);
  } catch (error) {
    crashOnBug(error);
    const reason = deadline.hasExpired ? "timed out" : getErrorMessage(error);
    throw new KvorumError("unavailable", reason);
  }
}

async function submit(
  { url, secret, from = "", to = [] }: ReceiverSpec,
  content: { readonly subject: string; readonly text: string },
  signal: AbortSignal,
): Promise<DeliveryResult> {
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
    // A password never crosses a network unencrypted.
    requireTLS: username !== "" && !isLoopback,
    ...(ca.length > 0 && { tls: { ca: [...ca] } }),
    ...(username !== "" && {
      auth: { user: percentDecode(username), pass: secret ?? percentDecode(password) },
    }),
  });
  try {
    const headers = { "Auto-Submitted": "auto-generated" };
    const sending = transport.sendMail({ ...content, from, to: [...to], headers });
    const sent = await Promise.race([sending, waitForAbort(signal)]);
    if (sent === undefined) throw new KvorumError("unavailable", "canceled");
    // A retry for some recipients would repeat the message for the others.
    const refused = sent.rejected.length === 0 ? "" : `, but refused ${sent.rejected.join(", ")}`;
    return { Delivered: true, Response: `${sent.response}${refused}` };
  } finally {
    socket.destroy();
  }
}
