import { callBackend, parseWriteOptions, WRITE_PARAMETERS } from "../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../api/consul/request.ts";
import {
  bytesResponse,
  emptyResponse,
  jsonResponse,
} from "../../../api/consul/responses/route-response.ts";
import { pathParam, queryParam, type Route, type RouteContext } from "../../../api/consul/route.ts";
import { sleepUnlessAborted, TimeSlicer } from "../../../lib/platform/index.ts";
import { assert, crashOnBug } from "../../../lib/util/assert.ts";
import { waitForAbort } from "../../../lib/util/async/abort.ts";
import { CancelledError, getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { type WriteOptions, withExplanations } from "../../../model/index.ts";
import type {
  StartedTransfers,
  TransferRequest,
  TransferStatus,
} from "../../../model/workload/index.ts";
import type { ArchiveLink } from "../../agent/archive/index.ts";

/** Interval at which a request that exports or imports a volume asks the leader for its state. */
const TRANSFER_POLL_INTERVAL_MS = 100;

const VOLUME = [pathParam("name", "The volume's name, `NAME@NODE` or ID"), ...WRITE_PARAMETERS];
const STARTED = "The `transfers` that were started, one for each volume, and `warnings`";
const REFUSED = "The transfer is not possible now, and nothing was changed";

/** Routes that move, export and import volumes. */
export const volumeTransferRoutes: readonly Route[] = [
  {
    method: "POST",
    path: "/v1/volume/move/*name",
    description: "Start moving a volume, and those that must stay with it, to another node",
    parameters: [...VOLUME, queryParam("node", "text", "Defaults to a suitable node")],
    responses: { 200: STARTED, 409: REFUSED },
    async handle(call, context) {
      const node = call.query.get("node") || undefined;
      const request = { kind: "move", volume: call.name, node } as const;
      return jsonResponse(JSON.stringify(await start(call, context, request)));
    },
  },
  {
    method: "POST",
    path: "/v1/volume/drain/*node",
    description: "Start moving a node's volumes away, and drain the node once they have moved",
    parameters: [pathParam("node", "The node's name or ID"), ...WRITE_PARAMETERS],
    responses: { 200: STARTED, 409: REFUSED },
    handle: async (call, context) =>
      jsonResponse(
        JSON.stringify(
          withExplanations(await start(call, context, { kind: "drain", node: call.name })),
        ),
      ),
  },
  {
    method: "POST",
    path: "/v1/volume/export/*name",
    description: "Read a volume as a tar archive",
    parameters: [...VOLUME, queryParam("stop", "presence", "Stop the volume's tasks meanwhile")],
    responses: {
      200: "The archive. `X-Kvorum-Volume-Bytes` is the size of its files. A failure breaks the connection",
      409: REFUSED,
    },
    async handle(call, context) {
      const request = {
        kind: "export",
        volume: call.name,
        stopsTasks: call.query.has("stop"),
      } as const;
      const session = await TransferSession.start(call, context, request);
      const link = await session.connect();
      const { totalBytes = 0 } = await session.guard(link.receiveMessage());
      const headers = ["X-Kvorum-Volume-Bytes", String(totalBytes)];
      return bytesResponse("application/x-tar", { chunks: session.download(link) }, headers);
    },
  },
  {
    method: "PUT",
    path: "/v1/volume/import/*name",
    description: "Replace a volume's contents with an archive, while its tasks are stopped",
    parameters: [
      ...VOLUME,
      queryParam("node", "text", "The node for a volume that has none"),
      queryParam("keep-setuid", "presence", "Keep setuid, setgid and file capabilities"),
    ],
    body: { kind: "stream", description: "A tar archive, which may be compressed with gzip" },
    responses: { 200: "The finished transfer, with `warnings`", 409: `${REFUSED}, or it failed` },
    async handle(call, context) {
      const session = await TransferSession.start(call, context, {
        kind: "import",
        volume: call.name,
        node: call.query.get("node") || undefined,
        keepsSetuid: call.query.has("keep-setuid"),
      });
      using link = await session.connect();
      return jsonResponse(JSON.stringify(await session.upload(link, call.stream)));
    },
  },
  {
    method: "GET",
    path: "/v1/volume/transfer/*name",
    description: "Read the state of a volume's current or last move, export or import",
    parameters: VOLUME,
    responses: { 200: "The `phase`, `bytes`, `totalBytes`, `warnings` and `error`" },
    async handle(call, context) {
      const request = { volume: call.name, options: parseWriteOptions(call, context) };
      const { endpoint: _, ...status } = await context.backend.call("Transfer.Get", request);
      return jsonResponse(JSON.stringify(status));
    },
  },
  {
    method: "DELETE",
    path: "/v1/volume/transfer/*name",
    description: "Cancel a volume's move, export or import",
    parameters: VOLUME,
    responses: { 200: "The volume stays as it was", 409: "There is nothing to cancel" },
    async handle(call, context) {
      await callBackend(call, context, "Transfer.Cancel", {
        volume: call.name,
        reason: "cancelled",
      });
      return emptyResponse(200);
    },
  },
];

async function start(
  call: HttpApiRequest,
  context: RouteContext,
  request: TransferRequest,
): Promise<StartedTransfers> {
  return callBackend(call, context, "Transfer.Start", { request });
}

/** Relays an export or import between an HTTP client and a node. Cancels it if either fails. */
class TransferSession {
  readonly #context: RouteContext;
  readonly #id: string;
  readonly #request: { readonly volume: string; readonly options: WriteOptions };
  readonly #gone = new AbortController();

  private constructor(context: RouteContext, started: TransferStatus, options: WriteOptions) {
    this.#context = context;
    this.#id = started.id;
    this.#request = { volume: started.volumeId, options };
  }

  static async start(
    call: HttpApiRequest,
    context: RouteContext,
    request: TransferRequest,
  ): Promise<TransferSession> {
    const [started] = (await start(call, context, request)).transfers;
    if (started === undefined) throw new KvorumError("internal", "No transfer was started");
    const session = new TransferSession(context, started, parseWriteOptions(call, context));
    call.source.onGone(() => session.#gone.abort());
    return session;
  }

  /** Connects to the volume's node. The link closes if the HTTP client leaves. */
  async connect(): Promise<ArchiveLink> {
    const { dialLink } = await import("../../agent/archive/index.ts");
    const { endpoint } = await this.guard(this.#waitFor((status) => status.endpoint !== undefined));
    assert(endpoint !== undefined, "the status has an endpoint");
    const link = await this.guard(dialLink(endpoint));
    void waitForAbort(this.#gone.signal).then(() => link[Symbol.dispose]());
    return link;
  }

  async *download(source: ArchiveLink): AsyncGenerator<Uint8Array> {
    using link = source;
    try {
      yield* this.#pace(link.receiveData());
      await link.sendMessage({});
    } catch (error) {
      await this.#cancel(error);
      throw error;
    }
  }

  /** Returns the finished transfer. The leader decides the outcome, even if the link breaks. */
  async upload(link: ArchiveLink, archive: AsyncIterable<Uint8Array>): Promise<TransferStatus> {
    await link.sendArchive(this.#pace(archive)).catch((error: unknown) => this.#cancel(error));
    return this.#waitFor(({ phase }) => phase === "done");
  }

  /** Lets Raft and other requests run between chunks. */
  async *#pace(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const slices = new TimeSlicer(this.#context.platform.clock);
    for await (const chunk of chunks) {
      yield chunk;
      await slices.next();
    }
  }

  /** Polls until the status meets a condition. Rejects if the transfer fails. */
  async #waitFor(isMet: (status: TransferStatus) => boolean): Promise<TransferStatus> {
    const { backend, platform } = this.#context;
    while (!this.#gone.signal.aborted) {
      const status = await backend.call("Transfer.Get", this.#request);
      if (status.id !== this.#id || status.phase === "failed")
        throw new KvorumError("conflict", status.error ?? "another transfer has begun");
      if (isMet(status)) return status;
      await sleepUnlessAborted(platform.clock, TRANSFER_POLL_INTERVAL_MS, this.#gone.signal);
    }
    throw new CancelledError();
  }

  /** Cancels the transfer if `work` fails. */
  async guard<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      await this.#cancel(error);
      // A transfer that the leader has ended looks like a broken link from here.
      await this.#waitFor(() => true);
      throw new KvorumError("conflict", getErrorMessage(error), { cause: error });
    }
  }

  async #cancel(error: unknown): Promise<void> {
    crashOnBug(error);
    const reason = this.#gone.signal.aborted ? "the client disconnected" : getErrorMessage(error);
    try {
      await this.#context.backend.call("Transfer.Cancel", {
        ...this.#request,
        id: this.#id,
        reason,
      });
    } catch (cause) {
      crashOnBug(cause); // The leader also notices the failure by itself.
    }
  }
}
