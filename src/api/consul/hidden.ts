/** The old endpoints of access control name a token by its secret. */
const BY_SECRET = /^(\/v1\/acl\/(?:create|update|destroy|info|clone)\/)([^/?]+)/;
/** The new ones name it by its accessor ID, for which people take the secret now and then: its beginning is enough to find a token by. */
const BY_ID = /^(\/v1\/acl\/token\/[^/?]{0,8})([^/?]+)/;

/** A request's path, with or without its query, as logs may have it. `found`: it was answered well, so what it names is no secret. */
export function withoutTokens(path: string, found = false): string {
  const shown = path.replace(/([?&;]token=)[^&;]*/g, "$1<hidden>").replace(BY_SECRET, "$1<hidden>");
  return found ? shown : shown.replace(BY_ID, "$1<hidden>");
}

/** An error of a request to this path, which may repeat what it was asked for. */
export function errorWithoutTokens(message: string, path: string): string {
  const named = (BY_SECRET.exec(path) ?? BY_ID.exec(path))?.[0].split("/").at(-1) ?? "";
  return named === "" ? message : message.replaceAll(named, "<hidden>");
}
