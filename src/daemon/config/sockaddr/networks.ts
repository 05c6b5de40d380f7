import { isInNetwork } from "../ip.ts";

/** Special-purpose networks, by the number of the RFC that defines them. */
const BY_RFC: ReadonlyMap<number, readonly string[]> = new Map([
  [919, ["255.255.255.255/32"]],
  [1112, ["224.0.0.0/4"]],
  [1122, ["0.0.0.0/8", "127.0.0.0/8"]],
  [1918, ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"]],
  [2544, ["198.18.0.0/15"]],
  [2765, ["::ffff:0:0/96"]],
  [2928, ["2001::/16"]],
  [3056, ["2002::/16"]],
  [3068, ["192.88.99.0/24", "2002:c058:6301::/120"]],
  [3171, ["224.0.0.0/4"]],
  [3849, ["2001:db8::/32"]],
  [3927, ["169.254.0.0/16"]],
  [4038, ["::ffff:0:0/96"]],
  [4193, ["fc00::/7"]],
  [4291, ["::/128", "::1/128", "::/96", "::ffff:0:0/96", "fe80::/10", "fec0::/10", "ff00::/8"]],
  [4380, ["2001::/32"]],
  [4773, ["2001::/23"]],
  [4843, ["2001:10::/28"]],
  [5180, ["2001:200::/48"]],
  [5735, ["192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "198.18.0.0/15"]],
  [5737, ["192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24"]],
  [6052, ["64:ff9b::/96"]],
  [6333, ["192.0.0.0/29"]],
  [6598, ["100.64.0.0/10"]],
  [6666, ["100::/64"]],
  [
    6890,
    [
      ...[
        "0.0.0.0/8",
        "10.0.0.0/8",
        "100.64.0.0/10",
        "127.0.0.0/8",
        "169.254.0.0/16",
        "172.16.0.0/12",
        "192.0.0.0/24",
        "192.0.2.0/24",
        "192.88.99.0/24",
      ],
      ...[
        "192.168.0.0/16",
        "198.18.0.0/15",
        "198.51.100.0/24",
        "203.0.113.0/24",
        "240.0.0.0/4",
        "255.255.255.255/32",
      ],
      ...[
        "::1/128",
        "::/128",
        "64:ff9b::/96",
        "::ffff:0:0/96",
        "100::/64",
        "2001::/23",
        "2001:2::/48",
        "2001:db8::/32",
        "2001:10::/28",
        "2002::/16",
      ],
      ...["fc00::/7", "fe80::/10"],
    ],
  ],
  [7335, ["192.0.0.0/29"]],
]);

/** Networks that RFC 6890 marks as not forwardable by routers. */
const NOT_FORWARDED = [
  ...[
    "0.0.0.0/8",
    "127.0.0.0/8",
    "169.254.0.0/16",
    "192.0.0.0/24",
    "192.0.2.0/24",
    "198.51.100.0/24",
    "203.0.113.0/24",
    "224.0.0.0/4",
    "240.0.0.0/4",
  ],
  ...[
    "::1/128",
    "::/128",
    "::ffff:0:0/96",
    "2001:db8::/32",
    "2001:10::/28",
    "fe80::/10",
    "ff00::/8",
  ],
];

/**
 * The non-global IPv4 networks of RFC 6890, plus multicast. Consul treats these as private when it
 * auto-detects an address.
 */
const NOT_PUBLIC = [...getRfcNetworks(6890), "224.0.0.0/4"].filter(
  (cidr) => !cidr.includes(":") && cidr !== "0.0.0.0/8",
);

function getRfcNetworks(rfc: number): readonly string[] {
  return BY_RFC.get(rfc) ?? [];
}

/**
 * Reports whether the address is in a network that the RFC defines. Returns `undefined` for an
 * unknown RFC.
 */
export function isInRfcNetwork(address: string, rfc: number): boolean | undefined {
  return BY_RFC.get(rfc)?.some((cidr) => isInNetwork(address, cidr));
}

export function isForwardable(address: string): boolean {
  return !NOT_FORWARDED.some((cidr) => isInNetwork(address, cidr));
}

export function isSpecialPurposeAddress(address: string): boolean {
  return isInRfcNetwork(address, 6890) === true;
}

export function isNonPublicAddress(address: string): boolean {
  return NOT_PUBLIC.some((cidr) => isInNetwork(address, cidr));
}
