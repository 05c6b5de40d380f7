/** Matches the path of a log request, and captures the table and the ID. */
export const LOGS_PATH = /^\/(services|tasks)\/([^/]+)\/logs$/;

export function isLogsRequest(method: string, path: string): boolean {
  return method === "GET" && LOGS_PATH.test(path);
}
