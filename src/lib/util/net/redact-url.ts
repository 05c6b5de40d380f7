/** Masks the password of a URL, for logs and check output. The URL need not be valid. */
export function redactUrl(url: string): string {
  return url.replace(/^([^/?#]*\/\/[^:/?#]*:)[^/?#]*@/, "$1***@");
}
