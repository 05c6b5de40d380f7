/** A parsed Engine API request target. */
export interface EngineRequestTarget {
  /** The version prefix of the path, such as `1.41`, or `undefined` if there is none. */
  readonly version: string | undefined;
  /** The path without the version prefix, such as `/services/create`. */
  readonly path: string;
  /** The query string without the leading `?`. */
  readonly query: string;
}

export function parseEngineRequestTarget(url: string): EngineRequestTarget {
  const at = url.indexOf("?");
  const whole = at === -1 ? url : url.slice(0, at);
  const [, version, path = whole] = /^\/v([0-9.]+)(\/.*)$/.exec(whole) ?? [];
  return { version, path, query: at === -1 ? "" : url.slice(at + 1) };
}
