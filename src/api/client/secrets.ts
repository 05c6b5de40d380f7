// Keeps credentials out of the logs of programs that print the library's objects.
import type { IncomingMessage } from "node:http";
import { inspect } from "node:util";

const SECRET_OPTIONS = ["token", "auth", "tls"];
const HIDDEN = "<hidden>";

/**
 * Returns a copy of client options whose credentials `console.log` does not show. They can still be
 * read, assigned, spread and serialized.
 */
export function hideCredentials<T extends object>(options: T): T {
  const copy = { ...options };
  const secrets = new Map<string, unknown>(
    Object.entries(copy).filter(([name]) => SECRET_OPTIONS.includes(name)),
  );
  for (const name of secrets.keys())
    Object.defineProperty(copy, name, {
      get: () => secrets.get(name),
      set: (value: unknown) => secrets.set(name, value),
    });
  return printAs(copy, () => {
    const placeholders = SECRET_OPTIONS.filter((name) => name in copy).map((name) => [
      name,
      HIDDEN,
    ]);
    return { ...copy, ...Object.fromEntries(placeholders) };
  });
}

/** Makes a response print without its request and socket, which hold the token and the TLS key. */
export function hideRequest(response: IncomingMessage): IncomingMessage {
  const describe = (): object => ({ statusCode: response.statusCode, headers: response.headers });
  return printAs(Object.defineProperty(response, "toJSON", { value: describe }), describe);
}

/** Replaces the value of a URL's `token` parameter. */
export function hideTokenParameter(url: string): string {
  return url.replace(/([?&]token=)[^&]+/g, `$1${HIDDEN}`);
}

function printAs<T extends object>(target: T, describe: () => object): T {
  return Object.defineProperty(target, inspect.custom, { value: describe });
}
