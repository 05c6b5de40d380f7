/** Masks the password of a URL, for error messages and check output. The URL need not be valid. */
export function redactUrl(url: string): string {
  return url.replace(/^([^/?#]*\/\/[^:/?#]*:)[^/?#]*@/, "$1***@");
}

/** Masks the query of each HTTP URL in a text, because a query can hold a credential. */
export function redactUrlQueries(text: string): string {
  return text.replace(/\bhttps?:\/\/[^\s"\\]+/gi, (url) => url.replace(/\?.*?(:?)$/, "?***$1"));
}

/** Returns a URL's scheme, host and port. The URL need not be valid. */
export function getUrlOrigin(url: string): string {
  const [, scheme, host] = /^([^/?#]*\/\/)(?:[^/?#]*@)?([^/?#]*)/.exec(url) ?? [];
  return scheme === undefined ? "<hidden>" : `${scheme}${host}`;
}

/**
 * Masks each `token=` parameter in a text, and shortens each HTTP URL to its origin. Any other part
 * of a URL can be a secret, such as the path of a webhook.
 */
export function redactText(text: string): string {
  return text
    .replace(/\bhttps?:\/\/[^\s"\\]*[^\s"\\:,.;)]/gi, getUrlOrigin)
    .replace(/([?&;]token=)[^&;\s"\\]+/gi, "$1<hidden>");
}
