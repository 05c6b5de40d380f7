import { byteStringToUtf8, EMPTY_BYTES } from "../../../src/lib/util/byte-string.ts";
import type { RpcBackend } from "../../../src/model/index.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import { type SimCallResult, simulateCall } from "../simulate-call.ts";
import type { ServerEndpoint } from "./store-client.ts";
import { buildReadOptions, WRITE } from "./store-client.ts";
import { LOCK_KEYS } from "./workload.ts";

const WITHIN_MS = 10_000;

/**
 * Saves a snapshot, deletes all keys, restores the snapshot and verifies the result. Requires a
 * fault-free cluster.
 */
export async function checkArchive(
  scheduler: Scheduler,
  at: {
    readonly save: ServerEndpoint;
    readonly change: ServerEndpoint;
    readonly restore: ServerEndpoint;
  },
): Promise<void> {
  const before = await list(scheduler, at.save);
  const archive = await mustCall(scheduler, at.save, "save", async (backend) => {
    const flow = await backend.saveSnapshot({ options: buildReadOptions({}) });
    const chunks: Uint8Array[] = [];
    for await (const chunk of flow.chunks) chunks.push(chunk);
    return Buffer.concat(chunks);
  });
  await mustCall(scheduler, at.change, "change", async (backend) =>
    backend.call("KV.Apply", {
      write: { verb: "delete-tree", prefix: EMPTY_BYTES },
      options: WRITE,
    }),
  );
  await mustCall(scheduler, at.restore, "restore", (backend) =>
    backend.restoreSnapshot({ options: WRITE, body: inChunks(archive) }),
  );
  const after = await list(scheduler, at.restore);
  if (before !== after)
    scheduler.fail(
      "snapshot",
      `saved at ${at.save.name}, restored at ${at.restore.name}: ${before} became ${after}`,
    );
}

/**
 * Lists all keys except lock keys. Lock keys are excluded because they change when a session
 * expires.
 */
function list(scheduler: Scheduler, site: ServerEndpoint): Promise<string> {
  return mustCall(scheduler, site, "list", async (backend) => {
    const { value } = await backend.call("KV.List", {
      prefix: EMPTY_BYTES,
      options: buildReadOptions({ consistency: "consistent" }),
    });
    const still = value.filter(
      ({ key }) => !LOCK_KEYS.some((lock) => lock === byteStringToUtf8(key)),
    );
    return still
      .map(
        ({ key, value: bytes, modifyIndex }) =>
          `${byteStringToUtf8(key)}=${byteStringToUtf8(bytes)}@${modifyIndex}`,
      )
      .join(" ");
  });
}

/**
 * Runs a call and advances virtual time until the call completes. Fails the simulation if the call
 * does not succeed.
 */
async function mustCall<T>(
  scheduler: Scheduler,
  site: ServerEndpoint,
  what: string,
  run: (backend: RpcBackend) => Promise<T>,
): Promise<T> {
  const { backend, process } = site;
  if (backend === undefined) throw new Error(`${site.name} is not ready to ${what}`);
  let response: SimCallResult<{ readonly done: T }> | undefined;
  const question = {
    process,
    latencyMs: 0.2,
    timeoutMs: WITHIN_MS,
    run: async () => ({ done: await run(backend) }),
  };
  void simulateCall(scheduler, question).then((input) => {
    response = input;
  });
  await scheduler.run(WITHIN_MS + 1, () => response !== undefined);
  if (response?.output === undefined)
    scheduler.fail(
      "snapshot",
      `${site.name} failed to ${what} after faults stopped: ${response?.error?.message ?? "no response"}`,
    );
  if (response?.output === undefined) throw scheduler.failure;
  return response.output.done;
}

async function* inChunks(bytes: Buffer): AsyncIterable<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 1_000) yield bytes.subarray(at, at + 1_000);
}
