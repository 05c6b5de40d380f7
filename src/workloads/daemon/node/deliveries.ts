import type { RunningClient, RunningServer } from "../../../daemon/roles/index.ts";
import { createDockerClient, validateDockerHost } from "../../../lib/docker-client/index.ts";
import type { Logger, Platform } from "../../../lib/platform/index.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { coalesceConcurrentCalls } from "../../../lib/util/async/coalesce-runs.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import { DELIVERY_REQUEST_EVENT, SPARE_COPY_EVENT } from "../../../model/index.ts";
import {
  DeliveredFileStore,
  DeliveredImageStore,
  DeliveryReceiver,
  DeliverySender,
  DeliverySweeper,
  fetchSpareCopies,
} from "../../agent/delivery/index.ts";
import type { TaskDeliveries } from "../../agent/tasks/index.ts";
import { sendNodeReport } from "./node-calls.ts";

export interface DeliveryOptions {
  readonly agent: RunningServer | RunningClient;
  readonly nodeId: string;
  readonly engine: string | undefined;
  readonly platform: Pick<Platform, "clock" | "jobs" | "files" | "engineTransport">;
  /** The agent's private directory for task state. */
  readonly directory: string;
  readonly logger: Logger;
}

/** Starts to exchange deliveries with other nodes. */
export function startDeliveries(
  scope: Scope,
  options: DeliveryOptions,
): TaskDeliveries & { removeFiles(): Promise<void> } {
  const { agent, nodeId, logger } = options;
  const { ownBackend: backend } = agent;
  const { clock } = options.platform;
  const engine =
    options.engine === undefined || validateDockerHost(options.engine) !== undefined
      ? undefined
      : scope.use(createDockerClient(options.engine, options.platform));
  const files = new DeliveredFileStore(options.platform.files, options.directory, engine);
  const stores = engine === undefined ? [files] : [files, new DeliveredImageStore(engine)];
  const common = { stores, clock, logger };
  const caller = { nodeId, options: { datacenter: "", token: "" } };
  const sender = new DeliverySender({
    ...common,
    signal: scope.signal,
    offer: async (names, capacity) =>
      backend.call("Delivery.Offer", { ...caller, names, capacity }),
  });
  const receiver = new DeliveryReceiver({
    ...common,
    address: agent.config.advertiseAddr,
    request: async (name, { port, key }, avoided) =>
      backend.call("Delivery.Request", { ...caller, name, listener: { port, key }, avoided }),
  });
  const sweeper = new DeliverySweeper({
    ...common,
    jobs: options.platform.jobs,
    findUnused: async (images) =>
      (await sendNodeReport(backend, { nodeId, statuses: [], images })).unusedImages,
  });
  const keepCopies = coalesceConcurrentCalls(() =>
    fetchSpareCopies({
      stores,
      receiver,
      signal: scope.signal,
      keep: async (names, failures) =>
        backend.call("Delivery.Keep", { ...caller, names, failures }),
    }),
  );
  scope.spawn("unused deliveries", (signal) => sweeper.run(signal));
  if (agent.pools !== undefined)
    scope.use(
      agent.pools.lan.onEvent(({ name, payload }) => {
        if (name === DELIVERY_REQUEST_EVENT && Buffer.from(payload).includes(nodeId)) sender.wake();
        if (name === SPARE_COPY_EVENT && Buffer.from(payload).includes(nodeId))
          runInBackground(keepCopies(), (error) =>
            logger.warn("Cannot get spare copies of images or files", { error }),
          );
      }),
    );
  return {
    fetch: (name, signal, onProgress) => receiver.fetch(name, signal, onProgress),
    redirectMounts: (spec) => files.redirectMounts(spec),
    async removeFiles() {
      for (const name of await files.list()) await files.remove(name);
    },
    removeUnused: () => sweeper.sweep(),
  };
}
