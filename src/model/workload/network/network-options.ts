import type { NetworkSpec } from "../rows.ts";
import type { Labels } from "../spec.ts";

/** The options of Docker's overlay driver on Linux. */
export const OVERLAY_OPTIONS = {
  encrypted: "encrypted",
  mtu: "com.docker.network.driver.mtu",
  vxlanIds: "com.docker.network.driver.overlay.vxlanid_list",
} as const;

/** Bounds of the MTU option. The minimum leaves room for a packet after all encapsulation. */
export const MTU_RANGE = { min: 576, max: 65_535 } as const;

/**
 * Parses the MTU option. As in Swarm, it specifies the MTU of the underlying network, before
 * subtracting the encapsulation overhead. Returns `undefined` if the option is absent or 0.
 */
export function parseMtuOption(options: Labels): number | "invalid" | undefined {
  const text = options[OVERLAY_OPTIONS.mtu]?.trim() ?? "0";
  if (!/^\d+$/.test(text)) return "invalid";
  const mtu = Number(text);
  if (mtu === 0) return undefined;
  return mtu >= MTU_RANGE.min && mtu <= MTU_RANGE.max ? mtu : "invalid";
}

/**
 * Reports whether a network is a placeholder for one of Docker Engine's built-in networks, such as
 * `bridge` or `host`.
 */
export function isPredefinedNetwork({
  spec,
}: {
  readonly spec: { readonly Labels: Labels };
}): boolean {
  return spec.Labels["com.docker.swarm.predefined"] === "true";
}

/** The cluster label that encrypts all overlay networks if it is `true`. */
export const ENCRYPT_OVERLAYS_LABEL = "kvorum.encrypt-overlays";

/** Reports whether the cluster's spec asks to encrypt all overlay networks. */
export function encryptsAllOverlays(spec: { readonly Labels: Labels } | undefined): boolean {
  return spec?.Labels[ENCRYPT_OVERLAYS_LABEL] === "true";
}

/** Reports whether a network carries traffic between nodes. Containers never join `ingress`. */
export function isMultiHostNetwork({ spec }: { readonly spec: NetworkSpec }): boolean {
  return spec.Driver === "overlay" && !spec.Ingress;
}
