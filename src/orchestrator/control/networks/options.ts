import {
  MTU_RANGE,
  type NetworkSpec,
  OVERLAY_OPTIONS,
  parseMtuOption,
} from "../../../model/workload/index.ts";
import { createInvalidSpecError } from "../errors.ts";

/** IPv6 needs an MTU of 1280 inside the network; VXLAN and WireGuard add at most 150 bytes. */
const MIN_IPV6_MTU = { plain: 1_350, encrypted: 1_430 };

/** Throws a 400 error for an option of the overlay driver that cannot be applied. */
export function checkNetworkOptions({ Driver, Options, EnableIPv6 }: NetworkSpec): void {
  if (Driver !== "overlay") return;
  const mtu = parseMtuOption(Options);
  const minForIpv6 =
    OVERLAY_OPTIONS.encrypted in Options ? MIN_IPV6_MTU.encrypted : MIN_IPV6_MTU.plain;
  const min = EnableIPv6 ? minForIpv6 : MTU_RANGE.min;
  if (mtu === "invalid" || (mtu !== undefined && mtu < min))
    throw createInvalidSpecError(
      `invalid ${OVERLAY_OPTIONS.mtu} ${JSON.stringify(Options[OVERLAY_OPTIONS.mtu])}: use a number from ${min} to ${MTU_RANGE.max}`,
    );
}

/** Returns a warning for each part of the request that is accepted but has no effect. */
export function listIgnoredOptions(request: NetworkSpec): readonly string[] {
  const { Driver, IPAM } = request;
  const configs = IPAM?.Config ?? [];
  const warnings = Driver === "overlay" ? listIgnoredByOverlay(request) : [];
  if (Driver !== "overlay" && configs.length > 0)
    warnings.push(
      "Subnets are ignored, because each node assigns this network's addresses itself; set them per node with --config-from",
    );
  else if (
    configs.some(({ AuxiliaryAddresses = {} }) => Object.keys(AuxiliaryAddresses).length > 0)
  )
    warnings.push("Auxiliary addresses are ignored; keep addresses free with --ip-range");
  for (const name of Object.keys(IPAM?.Options ?? {}))
    warnings.push(`IPAM option ${JSON.stringify(name)} is ignored`);
  return warnings;
}

function listIgnoredByOverlay({ Options, Ingress, ConfigFrom }: NetworkSpec): string[] {
  const known: readonly string[] = Object.values(OVERLAY_OPTIONS);
  const warnings = Object.keys(Options).flatMap((name) => {
    if (Ingress)
      return [
        `Option ${JSON.stringify(name)} is ignored, because published ports do not use the ingress network`,
      ];
    return known.includes(name)
      ? []
      : [`Option ${JSON.stringify(name)} is ignored by the overlay driver`];
  });
  if (Options[OVERLAY_OPTIONS.vxlanIds]?.includes(",") === true)
    warnings.push("Only the first VXLAN ID is used, for all subnets");
  if ((ConfigFrom ?? "") !== "") warnings.push("--config-from is ignored by the overlay driver");
  return warnings;
}
