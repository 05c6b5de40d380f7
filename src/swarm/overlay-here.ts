import { tmpdir } from "node:os";
import { join } from "node:path";
import { passBugs } from "../base/assert.ts";
import { messageOf } from "../base/errors.ts";
import { Scope } from "../base/scope.ts";
import { Overlay } from "../overlay/index.ts";
import type { RealPlatform } from "../platform/index.ts";
import type { AgentEnvironment } from "./task-runner.ts";

export interface OverlayHereOptions {
  readonly platform: RealPlatform;
  readonly environment: AgentEnvironment;
  readonly dataDir: string;
  /** The container engine of this machine; `undefined`: there is none. */
  readonly engine: string | undefined;
}

/** Networks that join this node's containers to those of others; `undefined` where this agent cannot make them. */
export async function overlayHere(scope: Scope, { platform, environment, dataDir, engine }: OverlayHereOptions): Promise<Overlay | undefined> {
  // An engine elsewhere has its containers elsewhere.
  if (engine === undefined || !engine.startsWith("unix:")) return undefined;
  const logger = platform.log.logger.named("overlay");
  const overlayScope = scope.use(new Scope());
  try {
    const folder = dataDir === "" ? join(tmpdir(), "kvorum-overlay") : dataDir;
    // The packaged unit links Docker's plugin directory, which only root can enter, to this one.
    const runtimeDir = environment.userId === 0 ? undefined : environment.env["KVORUM_RUNTIME_DIR"];
    const socketFolder = runtimeDir ? join(runtimeDir, "plugins") : undefined;
    return await Overlay.open(overlayScope, { platform, logger, folder, socketFolder, processId: environment.processId });
  } catch (error) {
    // No failure of overlay networks may keep the store or the node's other tasks from starting.
    passBugs(error);
    await overlayScope[Symbol.asyncDispose]();
    logger.warn("Overlay networks are unavailable on this node; they need root and iproute2", { reason: messageOf(error) });
    return undefined;
  }
}
