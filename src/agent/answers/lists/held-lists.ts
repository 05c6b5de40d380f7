import { LRUCache } from "lru-cache";
import { type Clock, MAX_VERSIONED_ROWS, startPageSteps } from "../../../lib/platform/index.ts";
import { asPromise } from "../../../lib/util/async/maybe-async.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { estimateSize } from "../../../lib/util/estimate-size.ts";
import { collectPages, type PageStream } from "../../../lib/util/page-stream.ts";
import {
  acceptsPages,
  getListName,
  getPageFormat,
  type HeldVersion,
  hasDifferences,
  LIST_FORMATS,
  type ListFormat,
  type ListMethodName,
  type ListRequest,
  type ReadResponse,
  type RpcBackend,
  streamResponsePages,
} from "../../../model/index.ts";
import {
  ENTRY_BYTES,
  HELD_LIST_IDLE_MS,
  MAX_HELD_LIST_BYTES,
  MAX_HELD_LISTS_BYTES,
  MIN_HELD_LIST_BYTES,
} from "../limits.ts";
import { HeldList, measurePage, type Page } from "./held-list.ts";
import { KeptPages } from "./kept-pages.ts";

type Response = ReadResponse<unknown>;

export interface ListCall {
  readonly backend: Pick<RpcBackend, "call">;
  readonly method: ListMethodName;
  readonly request: ListRequest;
  readonly onCancel: ((cancel: () => void) => void) | undefined;
}

/** Identifies a question of one token, whatever its consistency mode and index. */
export function getListKey({ method, request }: Pick<ListCall, "method" | "request">): string {
  const { token, datacenter, filter } = request.options;
  return JSON.stringify([token, datacenter, filter]) + getListName(method, request);
}

/**
 * Holds the last result of each large list, so that the next read needs only the differences. Every
 * read still goes to a server, which authorizes it and decides what the result is.
 */
export class HeldLists implements Disposable {
  readonly #clock: Clock;
  readonly #lists = new LRUCache<string, { readonly list: HeldList; readonly usedAt: number }>({
    maxSize: MAX_HELD_LISTS_BYTES,
  });
  /** The listings that are arriving in pages, and their memory so far. */
  readonly #arriving = new Set<string>();
  #arrivingBytes = 0;
  #sweep: Disposable | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async read(call: ListCall): Promise<Response> {
    if (!hasDifferences(call.method, call.request)) return await send(call);
    const key = getListKey(call);
    const base = this.#lists.get(key)?.list;
    if (base === undefined) return this.#holdListing(key, call.method, await send(call));
    try {
      return await this.#update(key, base, call);
    } catch (error) {
      if (error instanceof KvorumError && error.code === "permission-denied")
        this.#lists.delete(key);
      throw error;
    }
  }

  [Symbol.dispose](): void {
    this.#sweep?.[Symbol.dispose]();
    this.#lists.clear();
  }

  async #update(key: string, base: HeldList, call: ListCall): Promise<Response> {
    const { method, request } = call;
    if (base.version === undefined) await startPageSteps(this.#clock, base.hashRows());
    const version = base.version ?? "";
    let response = await send(call, { version });
    if (response.meta.changes !== undefined && response.meta.changes.edits === undefined) {
      const rowHashes = await startPageSteps(this.#clock, base.hashRows());
      const options = { ...request.options, minIndex: 0 };
      response = await send({ ...call, request: { ...request, options } }, { version, rowHashes });
    }
    const { changes, ...meta } = response.meta;
    if (changes?.edits === undefined) return this.#holdListing(key, method, response);
    const format: ListFormat = LIST_FORMATS[method];
    const pages = streamResponsePages(method, response);
    call.onCancel?.(() => pages[Symbol.dispose]());
    const added = (await collectPages(pages)).flatMap(format.toRows);
    const list = base.edit(changes.edits, added, changes.version);
    this.#hold(key, list);
    return list.pages.length > 1 && acceptsPages(request)
      ? { value: list.pages[0], meta, more: new KeptPages(list.pages, list.bytes) }
      : { value: list.whole, meta };
  }

  /** Returns a whole result for the caller, and holds a copy if it is large. */
  #holdListing(key: string, method: ListMethodName, response: Response): Response {
    const first = response.value as Page;
    if (response.more !== undefined)
      return { ...response, more: this.#holdPages(key, method, first, response.more) };
    if (seemsLarge(method, first)) this.#hold(key, HeldList.fromListing(method, [first]));
    else this.#lists.delete(key);
    return response;
  }

  /** Holds a listing once its caller has read all pages, unless another caller's is arriving. */
  #holdPages(
    key: string,
    method: ListMethodName,
    first: Page,
    more: PageStream<unknown>,
  ): PageStream<unknown> {
    if (this.#arriving.has(key)) return more;
    this.#arriving.add(key);
    let pages: Page[] | undefined = [];
    let bytes = 0;
    const stop = (): void => {
      if (pages === undefined) return;
      pages = undefined;
      this.#arriving.delete(key);
      this.#arrivingBytes -= bytes;
    };
    const add = (page: Page): void => {
      if (pages === undefined) return;
      pages.push(page);
      bytes += measurePage(page);
      this.#arrivingBytes += measurePage(page);
      if (bytes <= MAX_HELD_LIST_BYTES && this.#arrivingBytes <= MAX_HELD_LISTS_BYTES) return;
      this.#lists.delete(key);
      stop();
    };
    add(first);
    return {
      next: async () => {
        const page = await more.next().catch((error: unknown) => {
          stop();
          throw error;
        });
        if (page !== undefined) add(page as Page);
        else if (pages !== undefined) {
          this.#hold(key, HeldList.fromListing(method, pages));
          stop();
        }
        return page;
      },
      [Symbol.dispose]: () => {
        stop();
        more[Symbol.dispose]();
      },
    };
  }

  #hold(key: string, list: HeldList): void {
    const { bytes, rows } = list;
    if (bytes < MIN_HELD_LIST_BYTES || bytes > MAX_HELD_LIST_BYTES || rows > MAX_VERSIONED_ROWS) {
      this.#lists.delete(key);
      return;
    }
    const size = Math.ceil(ENTRY_BYTES + 2 * key.length + bytes);
    this.#lists.set(key, { list, usedAt: this.#clock.now() }, { size });
    this.#sweep ??= this.#clock.after(HELD_LIST_IDLE_MS, this.#forgetIdle);
  }

  readonly #forgetIdle = (): void => {
    const oldest = this.#clock.now() - HELD_LIST_IDLE_MS;
    for (const [key, { usedAt }] of [...this.#lists.entries()])
      if (usedAt <= oldest) this.#lists.delete(key);
    const isEmpty = this.#lists.size === 0;
    this.#sweep = isEmpty ? undefined : this.#clock.after(HELD_LIST_IDLE_MS, this.#forgetIdle);
  };
}

function send(
  { backend, method, request, onCancel }: ListCall,
  held?: HeldVersion,
): Promise<Response> {
  const sent = held === undefined ? request : { ...request, options: { ...request.options, held } };
  return asPromise<Response>(() => backend.call(method, sent, onCancel));
}

/** Judges a list by three of its rows, because measuring every small result would slow its read. */
function seemsLarge(method: ListMethodName, value: Page): boolean {
  const count = getPageFormat(method).countRows(value);
  if (!Array.isArray(value)) return count * ENTRY_BYTES >= MIN_HELD_LIST_BYTES;
  const samples = [value[0], value[count >> 1], value[count - 1]];
  return count * Math.max(...samples.map(estimateSize)) >= MIN_HELD_LIST_BYTES;
}
