// Detects how an engine is set up, and decides which features that setup rules out.
import { asJsonObject, isJsonArray, type JsonObject } from "../util/json.ts";
import type { DockerClient, DockerRequest } from "./engine.ts";

export interface EngineTraits {
  /** The response to `GET /info`. */
  readonly info: JsonObject;
  readonly isPodman: boolean;
  readonly imageStore: "classic" | "containerd" | "podman";
  /** The host IDs of a container's root. They are not 0 if the engine has `userns-remap`. */
  readonly idOffset: { readonly uid: number; readonly gid: number };
  /** The reason why each feature cannot work with this engine, or `undefined` if it can. */
  readonly unsupported: {
    readonly overlay: string | undefined;
    readonly kernelForwarding: string | undefined;
    /** Listening on the node's address from a container. */
    readonly hostNetwork: string | undefined;
  };
}

/** Asks an engine for its setup. Rejects like `DockerClient.object`. */
export async function readEngineTraits(
  engine: DockerClient,
  options: Pick<DockerRequest, "signal" | "timeoutMs"> = {},
): Promise<EngineTraits> {
  // The engine omits its firewall backend before API 1.49.
  const request = { ...options, method: "GET", path: "/info", usesNewestApi: true };
  const info = await engine.object(request);
  const { isPodman } = engine;
  const isContainerd = String(info["DriverStatus"]).includes("io.containerd.snapshotter");
  // The engine reveals the remapped IDs only as the name of its data directory.
  const ids = /\/(\d+)\.(\d+)$/.exec(String(info["DockerRootDir"]));
  const [, uid = 0, gid = 0] = (hasSecurityOption(info, "userns") && ids) || [];
  return {
    info,
    isPodman,
    imageStore: isPodman ? "podman" : isContainerd ? "containerd" : "classic",
    idOffset: { uid: Number(uid), gid: Number(gid) },
    unsupported: isPodman ? UNSUPPORTED_BY_PODMAN : findUnsupportedByDocker(info),
  };
}

const UNSUPPORTED_BY_PODMAN: EngineTraits["unsupported"] = {
  overlay: "Podman does not support network plugins; use Docker Engine",
  kernelForwarding: "Podman does not publish ports with Docker's iptables rules",
  hostNetwork: undefined,
};

function findUnsupportedByDocker(info: JsonObject): EngineTraits["unsupported"] {
  const isRootless = hasSecurityOption(info, "rootless");
  const firewall = String(asJsonObject(info["FirewallBackend"])["Driver"]);
  const [major = 0, minor = 0] = String(info["ServerVersion"]).split(".").map(Number);
  const hasOwnHostNetwork = isRootless && (major < 29 || (major === 29 && minor < 5));
  return {
    overlay: isRootless
      ? "Rootless Docker cannot use the host's network devices; run Docker Engine as root"
      : undefined,
    kernelForwarding: firewall.startsWith("nftables")
      ? "Docker's nftables backend drops the connections that iptables rules forward"
      : undefined,
    hostNetwork: hasOwnHostNetwork
      ? "rootless Docker before 29.5 has no access to the host's network; upgrade it, or run it as root"
      : undefined,
  };
}

function hasSecurityOption({ SecurityOptions }: JsonObject, name: string): boolean {
  return isJsonArray(SecurityOptions) && SecurityOptions.includes(`name=${name}`);
}
