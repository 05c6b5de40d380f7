import { BadRequestError } from "../../../lib/util/errors.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import { containsAddress, parseCidr } from "../../../lib/util/subnet.ts";
import type { Flags } from "../../flags.ts";
import { splitAt } from "./values.ts";

interface Subnet {
  readonly text: string;
  ipRange?: string;
  gateway?: string;
  readonly others: Record<string, string>;
}

/** Puts ranges, gateways and further addresses to the subnets that they are in. Throws in docker's words. */
export function subnetsOf(flags: Flags): readonly JsonObject[] {
  const [ranges, gateways, others] = [flags.strings("ip-range"), flags.strings("gateway"), flags.strings("aux-address")];
  const texts = flags.strings("subnet");
  if (texts.length < ranges.length || texts.length < gateways.length) throw new BadRequestError("every ip-range or gateway must have a corresponding subnet");
  const subnets = texts.map((text): Subnet => ({ text, others: {} }));
  for (const [at, { text }] of subnets.entries())
    if (subnets.some((other, place) => place !== at && containsAddress(parseCidr(other.text), addressIn(text))))
      throw new BadRequestError("multiple overlapping subnet configuration is not supported");
  for (const range of ranges) home(subnets, addressIn(range), `no matching subnet for range ${range}`).ipRange = range;
  for (const gateway of gateways) home(subnets, gateway, `no matching subnet for gateway ${gateway}`).gateway = gateway;
  for (const each of others) {
    const [name, address] = splitAt(each);
    home(subnets, address, `no matching subnet for aux-address ${address}`).others[name] = address;
  }
  return subnets.map(({ text, ipRange, gateway, others: own }) => ({
    Subnet: text,
    ...(ipRange === undefined ? {} : { IPRange: ipRange }),
    ...(gateway === undefined ? {} : { Gateway: gateway }),
    ...(Object.keys(own).length === 0 ? {} : { AuxiliaryAddresses: own }),
  }));
}

function home(subnets: readonly Subnet[], address: string, otherwise: string): Subnet {
  const subnet = subnets.find(({ text }) => containsAddress(parseCidr(text), address));
  if (subnet === undefined) throw new BadRequestError(otherwise);
  return subnet;
}

function addressIn(text: string): string {
  return splitAt(text, "/")[0];
}
