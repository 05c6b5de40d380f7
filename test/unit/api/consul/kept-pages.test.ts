import assert from "node:assert/strict";
import { createHook } from "node:async_hooks";
import { describe, it } from "node:test";
import type { ByteString } from "../../../../src/lib/util/byte-string.ts";
import { markRecurring } from "../../../../src/lib/util/memoize.ts";
import { prependPages } from "../../../../src/lib/util/page-stream.ts";
import { getPageFormat, type PagedMethodName } from "../../../../src/model/index.ts";
import { sampleCheck } from "../../../support/samples.ts";
import { STREAMED_ROUTES } from "../../server/large-reads/classes.ts";
import { ENTRY, META, NODE, type Script, SERVICE } from "./scripted-backend.ts";
import { start } from "./started.ts";

const PAGES = 4;
const ROWS_PER_PAGE = 3;

const createService = (id: string) => ({ ...SERVICE, id });
const createCheck = (id: string) => ({
  ...sampleCheck(id, { status: id.endsWith("1") ? "critical" : "passing" }),
  node: NODE.node,
  createIndex: 1,
  modifyIndex: 1,
});
const createInstance = (id: string) => ({
  node: NODE,
  service: createService(id),
  checks: [createCheck(id)],
});

/** Wraps a row so that the test sees when a route reads it. */
type Observe = <Row extends object>(row: Row) => Row;
type CreatePage = (ids: readonly string[], observe: Observe) => object;

const listOf =
  (create: (id: string) => object): CreatePage =>
  (ids, observe) =>
    ids.map((id) => observe(create(id)));

const PAGE_FACTORIES: Partial<Record<PagedMethodName, CreatePage>> = {
  "KV.List": listOf((id) => ({ ...ENTRY, key: id as ByteString })),
  "KV.Keys": (ids, observe) => observe(ids.map((id) => id.padEnd(40, "."))),
  "Catalog.Nodes": listOf((node) => ({ ...NODE, node })),
  "Catalog.Services": (ids, observe) =>
    Object.fromEntries(ids.map((id) => [id, observe(["tag".repeat(10)])])),
  "Catalog.ServiceNodes": listOf(createInstance),
  "Catalog.NodeServices": (ids, observe) => ({
    node: NODE,
    services: ids.map((id) => observe(createService(id))),
  }),
  "Health.Node": listOf(createCheck),
  "Health.Checks": listOf(createCheck),
  "Health.State": listOf(createCheck),
  "Health.ServiceNodes": listOf(createInstance),
  "Health.Instances": (ids, observe) => ({
    instances: ids.map((id) => observe(createInstance(id))),
    total: PAGES * ROWS_PER_PAGE,
    next: "",
  }),
  "Internal.Nodes": listOf((id) => ({ node: NODE, services: [createService(id)], checks: [] })),
};

/** Routes read these to order pages and to cut them, which encodes nothing. */
const KEY_FIELDS: readonly PropertyKey[] = ["id", "key", "then", "at", "length"];

/** These routes compute one result from all rows, which therefore has no pages to keep. */
const SUMMARIZED_METHODS: readonly string[] = ["Internal.Services", "Internal.Node"];

const SAMPLES = Object.entries(STREAMED_ROUTES)
  .filter(([route]) => /^GET \/v1\/(kv|catalog|health|internal)\//.test(route))
  .flatMap(([, samples]) => samples)
  .filter(({ method }) => !SUMMARIZED_METHODS.includes(method));

/** A list whose unchanged pages stay the same objects, as in an agent's store of answers. */
class KeptList {
  /** The numbers of the pages whose rows were read. */
  readonly readPages = new Set<number>();
  readonly pages: object[];
  readonly #createPage: CreatePage;

  constructor(method: PagedMethodName) {
    this.#createPage = PAGE_FACTORIES[method] ?? assert.fail(`${method} has no page factory`);
    this.pages = Array.from({ length: PAGES }, (_, number) => this.createPage(number, "old"));
  }

  createPage(number: number, version: string): object {
    const ids = Array.from({ length: ROWS_PER_PAGE }, (_, at) => `p${number}-${version}-${at}`);
    const observe: Observe = (row) =>
      new Proxy(row, {
        get: (target, field) => {
          const isLastName = field === String(ROWS_PER_PAGE - 1);
          const isFilterField = field === "node" && "services" in target;
          if (!KEY_FIELDS.includes(field) && !isLastName && !isFilterField)
            this.readPages.add(number);
          return Reflect.get(target, field);
        },
      });
    return markRecurring(this.#createPage(ids, observe));
  }
}

/** Runs `work`, and returns the number of compressors that it has created. */
async function countCompressors(work: () => Promise<unknown>): Promise<number> {
  let count = 0;
  const hook = createHook({
    init(_id, type) {
      if (type === "ZLIB") count++;
    },
  });
  hook.enable();
  await work().finally(() => hook.disable());
  return count;
}

function listVariants(target: string): readonly string[] {
  const separator = target.includes("?") ? "&" : "?";
  const variant = target.startsWith("kv/") ? "after=a" : "dc=dc2";
  const expiry = target.includes("recurse") ? [`${target}&expiry`] : [];
  return [target, target + separator + variant, ...expiry];
}

describe("a response from kept pages", () => {
  for (const { method, target: sample } of SAMPLES)
    for (const target of listVariants(sample))
      it(`to ${target} encodes and compresses only the changed page`, async () => {
        const list = new KeptList(method);
        let isWhole = false;
        const meta = { ...META, penultimateKey: "q" };
        const read = () =>
          isWhole
            ? { value: getPageFormat(method).join(list.pages), meta }
            : { value: list.pages[0], more: prependPages(list.pages.slice(1), undefined), meta };
        const { port } = await start({ [method]: read } as Script, { translateWanAddrs: true });
        const fetchText = async (encoding: string): Promise<string> => {
          const headers = { "accept-encoding": encoding };
          const response = await fetch(`http://127.0.0.1:${port}/v1/${target}`, { headers });
          assert.equal(response.status, 200);
          return response.text();
        };
        await fetchText("gzip");
        assert.equal(list.readPages.size, PAGES);

        for (const changed of [2, 0, PAGES - 1]) {
          list.pages[changed] = list.createPage(changed, "new");
          list.readPages.clear();
          let text = "";
          const compressors = await countCompressors(async () => {
            text = await fetchText("gzip");
          });
          // The other one is the client's decompressor.
          assert.equal(compressors, 2);
          assert.deepEqual([...list.readPages], [changed]);
          list.readPages.clear();
          assert.equal(await fetchText("identity"), text);
          assert.deepEqual([...list.readPages], []);
          isWhole = true;
          assert.equal(await fetchText("identity"), text);
          isWhole = false;
        }

        // The first page starts with a bracket, and the others with a comma.
        const first = list.pages.shift() ?? assert.fail();
        JSON.parse(await fetchText("gzip"));
        list.pages.unshift(first);
        list.readPages.clear();
        const text = await fetchText("gzip");
        assert.deepEqual([...list.readPages], []);
        isWhole = true;
        assert.equal(await fetchText("identity"), text);
      });
});
