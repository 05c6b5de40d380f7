import { once } from "node:events";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { createCa, issueCertificate } from "../../src/lib/pki/index.ts";
import { getNestedField } from "../../src/lib/util/objects.ts";

export const ADMISSION = "/apis/admissionregistration.k8s.io/v1";
export const DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

/** Returns the `response` of a review, or `undefined` to leave the request unanswered. */
type ReviewHandler = (at: (path: string) => unknown) => object | undefined;

export async function createWebhookCredentials(
  host: string,
): Promise<{ cert: string; key: string; caBundle: string }> {
  const ca = await createCa("webhooks", Date.now());
  const { certificate: cert, key } = await issueCertificate(ca, {
    subject: { commonName: "webhook", unit: "test", organization: "test" },
    addresses: [host],
    now: Date.now(),
    lifetimeMs: 3_600_000,
  });
  return { cert, key, caBundle: Buffer.from(ca.certificate).toString("base64") };
}

/** Builds a webhook for creations and updates of the resources, in any group. */
export function buildWebhook(
  clientConfig: object,
  resources: readonly string[],
  fields: object = {},
): object {
  const rule = {
    operations: ["CREATE", "UPDATE"],
    apiGroups: ["*"],
    apiVersions: ["*"],
    resources,
  };
  return {
    name: "hook.example.com",
    clientConfig,
    rules: [rule],
    sideEffects: "None",
    admissionReviewVersions: ["v1"],
    timeoutSeconds: 30,
    ...fields,
  };
}

export function allowWithPatch(...operations: readonly object[]): object {
  const patch = Buffer.from(JSON.stringify(operations)).toString("base64");
  return { allowed: true, patchType: "JSONPatch", patch };
}

/** An HTTPS server on a loopback port, with one path for each handler. */
export class WebhookServer implements Disposable {
  statusCode = 200;
  readonly #handlers: ReviewHandler[] = [];
  readonly #server: Server;
  readonly #caBundle: string;

  private constructor({
    caBundle,
    ...credentials
  }: { cert: string; key: string; caBundle: string }) {
    this.#caBundle = caBundle;
    this.#server = createServer(credentials, (request, reply) => {
      void json(request).then((review) => {
        const at = (path: string) => getNestedField(review, `request.${path}`);
        const response = this.#handlers[Number(request.url?.slice(1))]?.(at);
        reply.statusCode = this.statusCode;
        const type = { apiVersion: getNestedField(review, "apiVersion"), kind: "AdmissionReview" };
        if (response)
          reply.end(JSON.stringify({ ...type, response: { uid: at("uid"), ...response } }));
      });
    });
  }

  static async start(): Promise<WebhookServer> {
    const server = new WebhookServer(await createWebhookCredentials("127.0.0.1"));
    await once(server.#server.listen(0, "127.0.0.1"), "listening");
    return server;
  }

  /** Adds a handler, and returns the `clientConfig` that reaches it. */
  serve(handler: ReviewHandler): { url: string; caBundle: string } {
    const { port } = this.#server.address() as AddressInfo;
    const url = `https://127.0.0.1:${port}/${this.#handlers.push(handler) - 1}`;
    return { url, caBundle: this.#caBundle };
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }
}
