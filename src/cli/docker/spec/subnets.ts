import { BadRequestError } from "../../../lib/util/errors.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import { containsAddress, parseCidr, stripPrefixLength } from "../../../lib/util/net/subnet.ts";
import type { FlagSet } from "../../flags.ts";
import { splitAtFirstSeparator } from "./values.ts";

interface Subnet {
  readonly text: string;
  ipRange?: string;
  gateway?: string;
  readonly others: Record<string, string>;
}

/**
 * Assigns IP ranges, gateways and auxiliary addresses to the subnets that contain them. Throws
 * Docker's error for invalid input.
 */
export function buildIpamConfigs(flags: FlagSet): readonly JsonObject[] {
  const [ranges, gateways, others] = [
    flags.strings("ip-range"),
    flags.strings("gateway"),
    flags.strings("aux-address"),
  ];
  const texts = flags.strings("subnet");
  if (texts.length < ranges.length || texts.length < gateways.length)
    throw new BadRequestError("every ip-range or gateway must have a corresponding subnet");
  const subnets = texts.map((text): Subnet => ({ text, others: {} }));
  for (const [at, { text }] of subnets.entries())
    if (
      subnets.some(
        (other, otherIndex) =>
          otherIndex !== at && containsAddress(parseCidr(other.text), stripPrefixLength(text)),
      )
    )
      throw new BadRequestError("multiple overlapping subnet configuration is not supported");
  for (const range of ranges)
    findSubnet(subnets, stripPrefixLength(range), `no matching subnet for range ${range}`).ipRange =
      range;
  for (const gateway of gateways)
    findSubnet(subnets, gateway, `no matching subnet for gateway ${gateway}`).gateway = gateway;
  for (const each of others) {
    const [name, address] = splitAtFirstSeparator(each);
    findSubnet(subnets, address, `no matching subnet for aux-address ${address}`).others[name] =
      address;
  }
  return subnets.map(({ text, ipRange, gateway, others: own }) => ({
    Subnet: text,
    ...(ipRange === undefined ? {} : { IPRange: ipRange }),
    ...(gateway === undefined ? {} : { Gateway: gateway }),
    ...(Object.keys(own).length === 0 ? {} : { AuxiliaryAddresses: own }),
  }));
}

function findSubnet(subnets: readonly Subnet[], address: string, errorMessage: string): Subnet {
  const subnet = subnets.find(({ text }) => containsAddress(parseCidr(text), address));
  if (subnet === undefined) throw new BadRequestError(errorMessage);
  return subnet;
}
