import { tmpdir } from "node:os";
import { join } from "node:path";
import { OverlayNetworkManager } from "../../../agent/network/overlay/index.ts";
import type { RealPlatform } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { Scope } from "../../../lib/util/scope.ts";
import type { AgentEnvironment } from "./task-runner.ts";

export interface LocalOverlayOptions {
  readonly platform: Omit<RealPlatform, "signals">;
  readonly environment: AgentEnvironment;
  readonly dataDir: string;
  /** The local container engine's address, if there is one. */
  readonly engine: string | undefined;
}

/** The node's overlay networks, or the reason why they are unavailable. Neither, if simulated. */
export type OverlayStatus =
  | { readonly overlay: OverlayNetworkManager; readonly overlayError: undefined }
  | { readonly overlay: undefined; readonly overlayError: string | undefined };

/** Sets up overlay networks if the agent's privileges, tools and kernel allow it. */
export async function openLocalOverlay(
  scope: Scope,
  { platform, environment, dataDir, engine }: LocalOverlayOptions,
): Promise<OverlayStatus> {
  if (platform.engineTransport !== undefined)
    return { overlay: undefined, overlayError: undefined };
  if (engine === undefined || !engine.startsWith("unix:"))
    return {
      overlay: undefined,
      overlayError:
        "Overlay networks need a local engine; set engine to its unix socket and restart the agent",
    };
  const logger = platform.log.logger.named("overlay");
  const overlayScope = scope.use(new Scope());
  try {
    const directory = dataDir === "" ? join(tmpdir(), "kvorum-overlay") : dataDir;
    // A non-root agent cannot access Docker's plugin directory, so the agent creates the plugin
    // socket in its runtime directory. The packaged systemd unit creates a link so that Docker
    // finds the socket.
    const runtimeDir = environment.userId === 0 ? undefined : environment.env["KVORUM_RUNTIME_DIR"];
    const socketDirectory = runtimeDir ? join(runtimeDir, "plugins") : undefined;
    const overlay = await OverlayNetworkManager.open(overlayScope, {
      platform,
      logger,
      directory,
      socketDirectory,
      processId: environment.processId,
      userId: environment.userId,
    });
    return { overlay, overlayError: undefined };
  } catch (error) {
    // Continue without overlay networks, so that the key-value store and the tasks that do not need
    // them can still run.
    crashOnBug(error);
    await overlayScope[Symbol.asyncDispose]();
    const remedy =
      "install iproute2, and restart the agent as root or with CAP_NET_ADMIN and CAP_SYS_ADMIN";
    const overlayError = `Overlay networks are unavailable (${getErrorMessage(error)}); ${remedy}`;
    logger.warn(overlayError);
    return { overlay: undefined, overlayError };
  }
}
