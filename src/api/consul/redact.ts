/** Legacy ACL endpoints identify a token by its secret. */
const BY_SECRET = /^(\/v1\/acl\/(?:create|update|destroy|info|clone)\/)([^/?]+)/;
/**
 * Matches a token ID in a path, so that all but its first 8 characters can be redacted. The ID
 * should be an accessor ID, but users sometimes pass the secret by mistake.
 */
const BY_ID = /^(\/v1\/acl\/token\/[^/?]{0,8})([^/?]+)/;

/**
 * Redacts tokens from a request path or URL for logging. If `found` is true, the token lookup
 * succeeded, which proves that the ID in the path is an accessor ID and is safe to log.
 */
export function redactUrlTokens(path: string, found = false): string {
  const redacted = path
    .replace(/([?&;]token=)[^&;]*/g, "$1<hidden>")
    .replace(BY_SECRET, "$1<hidden>");
  return found ? redacted : redacted.replace(BY_ID, "$1<hidden>");
}

/** Redacts the token in `path` wherever it appears in an error message. */
export function redactErrorTokens(message: string, path: string): string {
  const named = (BY_SECRET.exec(path) ?? BY_ID.exec(path))?.[0].split("/").at(-1) ?? "";
  return named === "" ? message : message.replaceAll(named, "<hidden>");
}
