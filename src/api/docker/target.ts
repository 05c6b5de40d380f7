/** What a request's line asks for. */
export interface Target {
  /** As the path begins with it, such as `1.41`; `undefined` where it does not. */
  readonly version: string | undefined;
  /** Without the version, such as `/services/create`. */
  readonly path: string;
  /** Without its question mark. */
  readonly query: string;
}

export function targetOf(url: string): Target {
  const at = url.indexOf("?");
  const whole = at === -1 ? url : url.slice(0, at);
  const [, version, path = whole] = /^\/v([0-9.]+)(\/.*)$/.exec(whole) ?? [];
  return { version, path, query: at === -1 ? "" : url.slice(at + 1) };
}
