import type { NetInterface } from "../interfaces.ts";
import { AddressTemplateError, applyAddressMath, getAddressAttribute } from "./address.ts";
import {
  buildAddressFilter,
  dedupeAddresses,
  getDefaultRouteAddresses,
  getInterfaceAddresses,
  getReachableAddresses,
  type InterfaceAddressList,
  sortAddresses,
} from "./lists.ts";
import { isForwardable } from "./networks.ts";

export type SockaddrValue = string | number | boolean | NetInterface | InterfaceAddressList;
type Call = (args: readonly SockaddrValue[], all: InterfaceAddressList) => SockaddrValue;

export function isAddressList(value: SockaddrValue): value is InterfaceAddressList {
  return Array.isArray(value);
}

/** Defines a template function that takes no arguments. */
function source(run: (all: InterfaceAddressList) => SockaddrValue): Call {
  return (args, all) => {
    checkArgCount(args, 0);
    return run(all);
  };
}

/** Defines a template function that takes string arguments followed by an address list. */
function onList(
  stringCount: number,
  run: (list: InterfaceAddressList, first: string, second: string) => SockaddrValue,
): Call {
  return (args) => {
    checkArgCount(args, stringCount + 1);
    const list = args[stringCount] ?? "";
    if (!isAddressList(list))
      throw new AddressTemplateError(
        `wrong type for value; expected a list of addresses; got ${typeof list}`,
      );
    return run(list, stringCount > 0 ? text(args[0]) : "", stringCount > 1 ? text(args[1]) : "");
  };
}

function onNumber(run: (list: InterfaceAddressList, by: number) => InterfaceAddressList): Call {
  return (args) => {
    checkArgCount(args, 2);
    const [by, list = ""] = args;
    const number = typeof by === "string" && /^-?\d+$/.test(by) ? Number(by) : by;
    if (typeof number !== "number")
      throw new AddressTemplateError(`expected integer; found ${JSON.stringify(by)}`);
    if (!isAddressList(list))
      throw new AddressTemplateError(
        `wrong type for value; expected a list of addresses; got ${typeof list}`,
      );
    return run(list, number);
  };
}

function named(run: (all: InterfaceAddressList, name: string) => SockaddrValue): Call {
  return (args, all) => {
    checkArgCount(args, 1);
    return run(all, text(args[0]));
  };
}

function checkArgCount(args: readonly SockaddrValue[], expected: number): void {
  if (args.length !== expected)
    throw new AddressTemplateError(`wrong number of args: want ${expected} got ${args.length}`);
}

function text(value: SockaddrValue | undefined): string {
  if (typeof value !== "string")
    throw new AddressTemplateError(`expected string; found ${String(value)}`);
  return value;
}

function attr(args: readonly SockaddrValue[]): SockaddrValue {
  checkArgCount(args, 2);
  const [name, of = ""] = args;
  const one = isAddressList(of) ? of[0] : of;
  if (one === undefined) return "";
  if (typeof one !== "object")
    throw new AddressTemplateError(
      `unable to obtain attribute ${String(name)} from type ${typeof one} (${String(one)})`,
    );
  return getAddressAttribute(one, text(name).toLowerCase());
}

function limited(list: InterfaceAddressList, limit: number): InterfaceAddressList {
  if (limit < 0) throw new AddressTemplateError(`expected unsigned integer; found ${limit}`);
  return list.slice(0, limit);
}

function offset(list: InterfaceAddressList, by: number): InterfaceAddressList {
  if (Math.abs(by) > list.length)
    throw new AddressTemplateError(
      `unable to seek past the end of the interface array: offset (${Math.abs(by)}) exceeds the number of interfaces (${list.length})`,
    );
  return by < 0 ? list.slice(list.length + by) : list.slice(by);
}

const first = (list: InterfaceAddressList): string => list[0]?.address ?? "";
const all = (list: InterfaceAddressList): string => list.map(({ address }) => address).join(" ");
/**
 * Returns the forwardable addresses of all interfaces, regardless of the default route. `isPrivate`
 * selects either private (RFC 6890) or public addresses.
 */
const filterForwardable = (list: InterfaceAddressList, isPrivate: boolean): InterfaceAddressList =>
  list.filter(
    (one) =>
      buildAddressFilter("flags", "forwardable")(one) &&
      buildAddressFilter("rfc", "6890")(one) === isPrivate,
  );
const isTruthy = (value: SockaddrValue | undefined): boolean =>
  value !== undefined && isAddressList(value) ? value.length > 0 : Boolean(value);

/**
 * The functions available in templates: those documented for go-sockaddr, plus the relevant Go
 * built-ins.
 */
export const SOCKADDR_FUNCTIONS: ReadonlyMap<string, Call> = new Map<string, Call>([
  ["GetAllInterfaces", source((list) => list)],
  ["GetDefaultInterfaces", source(getDefaultRouteAddresses)],
  ["GetPrivateInterfaces", source((list) => getReachableAddresses(list, "private"))],
  ["GetPublicInterfaces", source((list) => getReachableAddresses(list, "public"))],
  ["GetPrivateIP", source((list) => first(getReachableAddresses(list, "private")))],
  ["GetPublicIP", source((list) => first(getReachableAddresses(list, "public")))],
  [
    "GetPrivateIPs",
    source((list) => all(sortAddresses(filterForwardable(list, true), "type,size"))),
  ],
  [
    "GetPublicIPs",
    source((list) => all(sortAddresses(filterForwardable(list, false), "type,size"))),
  ],
  [
    "GetInterfaceIP",
    named((list, name) =>
      first(getInterfaceAddresses(list, name).filter(({ address }) => isForwardable(address))),
    ),
  ],
  ["GetInterfaceIPs", named((list, name) => all(getInterfaceAddresses(list, name)))],
  ["include", onList(2, (list, by, expected) => list.filter(buildAddressFilter(by, expected)))],
  [
    "exclude",
    onList(2, (list, by, unwanted) => list.filter((one) => !buildAddressFilter(by, unwanted)(one))),
  ],
  ["sort", onList(1, sortAddresses)],
  ["unique", onList(1, dedupeAddresses)],
  [
    "join",
    onList(2, (list, name, between) =>
      list.map((one) => getAddressAttribute(one, name.toLowerCase())).join(between),
    ),
  ],
  [
    "math",
    onList(2, (list, operation, value) =>
      list.map((one) => applyAddressMath(one, operation, value)),
    ),
  ],
  ["limit", onNumber(limited)],
  ["offset", onNumber(offset)],
  ["attr", attr],
  ["Attr", attr],
  [
    "index",
    ([of, at]) =>
      of !== undefined && isAddressList(of) && typeof at === "number" ? (of[at] ?? "") : "",
  ],
  [
    "len",
    ([of]) => (of !== undefined && (isAddressList(of) || typeof of === "string") ? of.length : 0),
  ],
  ["eq", ([one, ...others]) => others.some((other) => other === one)],
  ["ne", ([one, other]) => one !== other],
  ["not", ([one]) => !isTruthy(one)],
  ["and", (args) => args.find((one) => !isTruthy(one)) ?? args.at(-1) ?? ""],
  ["or", (args) => args.find(isTruthy) ?? args.at(-1) ?? ""],
  ["print", (args) => args.join("")],
  [
    "printf",
    ([format, ...args]) =>
      text(format).replace(/%[sdvq]/g, (verb) =>
        verb === "%q" ? JSON.stringify(args.shift()) : String(args.shift()),
      ),
  ],
]);
