import { realClock } from "../../../../lib/platform/index.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import { EMPTY_PROXY_STATE, listenOnPort } from "../proxy/index.ts";
import { ProcessLink } from "./link.ts";
import { createProcessProxy } from "./process-proxy.ts";
import type { ProxySettings } from "./protocol.ts";
import type { Reporter } from "./reporter.ts";
import { applyStateChanges } from "./state-changes.ts";

/** Accepts connections on the listening sockets of the parent process, until that exits. */
export async function runWorker(settings: ProxySettings, reporter: Reporter): Promise<void> {
  // The parent logs which ports are open.
  const logger = reporter.createLogger(["debug", "warn", "error"]);
  const proxy = createProcessProxy(settings, reporter, logger, async (server, at) => {
    const shared = await parent.call("getSocket", at);
    if (shared === undefined)
      throw new KvorumError("unavailable", "the proxy's main process has not opened it");
    await listenOnPort(server, at, shared);
  });
  let state = EMPTY_PROXY_STATE;
  const parent: ProcessLink = ProcessLink.overIpc(realClock, process, {
    apply: (changes) => {
      state = applyStateChanges(state, changes);
      return proxy.apply(state);
    },
    getStatus: () => proxy.getStatus(),
    drain: () => proxy.drain(),
  });
  reporter.setRecipient(parent);
  await parent.closed;
}
