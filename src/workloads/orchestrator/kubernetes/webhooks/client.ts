import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { Agent, type RequestOptions, request } from "node:https";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import {
  connectToHost,
  createFrameSocket,
  type DialTimeoutOptions,
  dialTls,
  dialUrl,
  getOutboundIdentity,
  getRetryAfterMs,
  inputQueue,
  markAsHealthCheckConnection,
  readBoundedBody,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { checkJsonValueCount } from "../../../../lib/util/encoding/json-size.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { memoizeByObject } from "../../../../lib/util/memoize.ts";
import { getResource, iterateResources } from "../../../../model/index.ts";
import {
  listServiceBackends,
  TASK_ID_ANNOTATION,
  type WebhookClientConfig,
} from "../../../../model/kubernetes/index.ts";
import { exceedsDepth, MAX_BODY_DEPTH } from "../../../../model/kubernetes/schema/index.ts";
import type { StreamRequest, TaskStream } from "../../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../../server/index.ts";
import { MAX_RESPONSE_BYTES } from "./limits.ts";

/** Maximum number of concurrent calls to webhooks. A further call fails like any other error. */
const MAX_WEBHOOK_CALLS = 128;
/** An idle connection to a pod occupies one of the leader's streams, so few are kept, briefly. */
const MAX_IDLE_CONNECTIONS_PER_WEBHOOK = 4;
const IDLE_CONNECTION_TIMEOUT_MS = 60_000;

export interface WebhookContext extends Pick<OrchestratorContext, "platform" | "view" | "logger"> {
  /** Opens a stream to a task with the leader's own authority. */
  readonly openStream?: (request: StreamRequest) => Promise<TaskStream>;
}

/** Reports that a webhook could not be reached, or that its response is malformed. */
export class WebhookCallError extends Error {
  override readonly name = "WebhookCallError";
}

type ServiceReference = NonNullable<WebhookClientConfig["service"]>;

const getClient = memoizeByObject((context: WebhookContext) => new WebhookClient(context));

/** Posts a review to a webhook and returns the parsed response. Rejects with `WebhookCallError`. */
export function callWebhook(
  context: WebhookContext,
  config: WebhookClientConfig,
  review: object,
  timeoutMs: number,
): Promise<unknown> {
  return getClient(context).call(config, review, timeoutMs);
}

/**
 * A pool of connections to webhooks. It reaches a Service through a stream to one of its pods, so
 * that the leader needs no route to the pod network.
 */
class WebhookClient extends Agent {
  readonly #context: WebhookContext;
  #calls = 0;

  constructor(context: WebhookContext) {
    super({
      keepAlive: true,
      maxFreeSockets: MAX_IDLE_CONNECTIONS_PER_WEBHOOK,
      timeout: IDLE_CONNECTION_TIMEOUT_MS,
    });
    this.#context = context;
  }

  async call(config: WebhookClientConfig, review: object, timeoutMs: number): Promise<unknown> {
    if (this.#calls >= MAX_WEBHOOK_CALLS)
      throw new WebhookCallError(`${MAX_WEBHOOK_CALLS} calls to webhooks are in progress`);
    this.#calls += 1;
    const deadline = new AbortController();
    const { signal } = deadline;
    using _timer = this.#context.platform.clock.after(timeoutMs, () => deadline.abort());
    try {
      // A request that is still waiting for its connection does not react to the signal.
      const bytes = await Promise.race([
        this.#post(config, JSON.stringify(review), { timeoutMs, signal }),
        once(signal, "abort").then(() => Promise.reject(signal.reason)),
      ]);
      return await inputQueue.call("webhooks", () => parseResponse(bytes));
    } catch (error) {
      crashOnBug(error);
      const cause = signal.aborted
        ? `no response within ${timeoutMs / 1000}s`
        : getErrorMessage(error);
      throw new WebhookCallError(`Post "${getUrl(config)}": ${cause}`);
    } finally {
      this.#calls -= 1;
    }
  }

  /** Node calls this method when the pool has no idle connection for a request. */
  override createConnection(
    { open }: RequestOptions & { readonly open?: () => Promise<Socket> },
    done: (error: unknown, socket?: Duplex) => void,
  ): undefined {
    open?.().then((socket) => {
      markAsHealthCheckConnection(socket);
      done(null, socket);
    }, done);
  }

  async #post(
    config: WebhookClientConfig,
    body: string,
    limits: DialTimeoutOptions,
  ): Promise<Buffer> {
    const { signal } = limits;
    const { clock } = this.#context.platform;
    const options = {
      method: "POST",
      headers: { "Content-Type": "application/json", Accept: "application/json" },
      agent: this,
      signal,
      open: () => this.#connect(config, limits),
      // The pool does not share connections between requests with different CAs.
      ca: config.caBundle,
    };
    const outgoing = request(getUrl(config), options).on("error", () => undefined);
    let response: IncomingMessage;
    try {
      [response] = await once(outgoing.end(body), "response");
    } catch (error) {
      // The webhook may have closed an idle connection just before it was used again.
      if (outgoing.reusedSocket && !signal.aborted) return this.#post(config, body, limits);
      throw error;
    }
    const retryMs = getRetryAfterMs(response.headers, clock.wall());
    const isBusy = response.statusCode === 429 || response.statusCode === 503;
    if (isBusy && retryMs > 0 && retryMs < limits.timeoutMs) {
      outgoing.destroy();
      await sleepUnlessAborted(clock, retryMs, signal);
      signal.throwIfAborted();
      return this.#post(config, body, limits);
    }
    try {
      const { statusCode = 0 } = response;
      if (statusCode < 200 || statusCode > 206) throw new Error(`the status is ${statusCode}`);
      const tooLarge = () => new Error(`the response exceeds ${MAX_RESPONSE_BYTES} bytes`);
      const limit = { caller: "webhooks", maxBytes: MAX_RESPONSE_BYTES, tooLarge };
      return await readBoundedBody(response, limit);
    } catch (error) {
      outgoing.destroy();
      throw error;
    }
  }

  /** Opens a TLS connection. The proxy settings apply to a URL, but not to a Service. */
  async #connect(config: WebhookClientConfig, limits: DialTimeoutOptions): Promise<Socket> {
    const { service, caBundle = "" } = config;
    const url = new URL(getUrl(config));
    const identity = getOutboundIdentity(Buffer.from(caBundle, "base64").toString());
    const tls = { identity, skipVerify: false };
    if (service === undefined) return (await dialUrl(url, tls, limits)).socket;
    const target = { ...tls, host: url.hostname, port: service.port, protocols: ["http/1.1"] };
    return dialTls(target, limits, () => this.#dial(service, limits));
  }

  /** Returns a connection to a random ready pod of a Service, or to its external name. */
  async #dial(
    { namespace, name, port }: ServiceReference,
    limits: DialTimeoutOptions,
  ): Promise<Duplex> {
    const { view, openStream, platform } = this.#context;
    const { resources } = view();
    const service = getResource(resources, "Service", namespace, name)?.object;
    if (service === undefined) throw new Error(`service "${name}" not found`);
    const { externalName } = service.spec;
    if (externalName !== undefined) return connectToHost(externalName, port, limits);
    const servicePort = service.spec.ports?.find((each) => each.port === port);
    if (servicePort === undefined) throw new Error(`service "${name}" has no port ${port}`);
    const pods = iterateResources(resources, "Pod", namespace);
    const backends = listServiceBackends(service, servicePort, pods);
    const chosen = backends[platform.random.int(Math.max(1, backends.length))];
    if (chosen === undefined || openStream === undefined)
      throw new Error(`no endpoints available for service "${name}"`);
    const { metadata } = chosen.pod;
    const stream = await openStream({
      taskId: metadata.annotations?.[TASK_ID_ANNOTATION] ?? "",
      instance: { namespace, name: metadata.name },
      action: { kind: "connect", port: chosen.port },
    });
    return createFrameSocket(stream);
  }
}

function getUrl({ url = "", service }: WebhookClientConfig): string {
  if (service === undefined) return url;
  return `https://${service.name}.${service.namespace}.svc:${service.port}${service.path ?? ""}`;
}

function parseResponse(bytes: Buffer): unknown {
  checkJsonValueCount(bytes);
  const response: unknown = JSON.parse(bytes.toString());
  if (exceedsDepth(response, MAX_BODY_DEPTH)) throw new Error("the response is nested too deeply");
  return response;
}
