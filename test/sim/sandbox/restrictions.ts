import { createRequire } from "node:module";

const ALL = /./;

/** The real functions of Node that use no clock, thread, entropy or file, by module. */
const DETERMINISTIC_FUNCTIONS: Readonly<Record<string, RegExp>> = {
  "assert/strict": ALL,
  buffer: ALL,
  crypto:
    /^(create(Hash|Hmac|Cipheriv|Decipheriv|ECDH|\w+Key)|KeyObject|X509Certificate|hash|hkdfSync|timingSafeEqual|verify)$/,
  events: ALL,
  os: /^(arch|endianness|machine|platform)$/,
  path: ALL,
  querystring: ALL,
  readline: ALL,
  stream: ALL,
  "stream/consumers": ALL,
  "stream/promises": ALL,
  string_decoder: ALL,
  url: ALL,
  util: ALL,
  v8: /^(serialize|deserialize|setFlagsFromString)$/,
  zlib: /^crc32$|Sync$/,
};

const requireBuiltin = createRequire(import.meta.url);

/**
 * Returns one of Node's modules with its `simulated` functions. Every other function calls `onLeak`
 * instead of running, unless it is known to be deterministic.
 */
export function restrictBuiltin(
  moduleName: string,
  simulated: object | undefined,
  onLeak: (name: string) => never,
): object {
  const real: object = requireBuiltin(`node:${moduleName}`);
  const allowed = DETERMINISTIC_FUNCTIONS[moduleName];
  if (allowed === ALL) return real;
  const entries = Object.entries(real).map(([name, value]) => {
    if (typeof value !== "function" || allowed?.test(name)) return [name, value];
    const leak = (): never => onLeak(`${moduleName}.${name}`);
    return [name, new Proxy(value, { apply: leak, construct: leak })];
  });
  return { ...Object.fromEntries(entries), ...simulated };
}

/** Replaces `WeakRef`, whose result depends on when the garbage collector runs. */
export class StrongRef<T> {
  readonly deref: () => T;

  constructor(target: T) {
    this.deref = () => target;
  }
}
