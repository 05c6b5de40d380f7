import type { Context } from "koa";
import { formatProcessMetrics } from "../../../lib/platform/index.ts";
import { formatMetric, METRIC_TEXT_CONTENT_TYPE } from "../../../lib/util/encoding/metric-text.ts";
import { formatBuildInfoMetric } from "../../../model/kubernetes/index.ts";
import { StatusError } from "../../../model/kubernetes/schema/index.ts";
import type { ResourceClient } from "./client.ts";

const VERBS = ["GET", "POST", "PUT", "PATCH", "DELETE"];

/** Counts the API's requests, and serves `/metrics`. No label holds a name that a client chose. */
export class ServerMetrics {
  /** The number of responses, keyed by verb and status code. */
  readonly #requests = new Map<string, number>();

  countRequest({ method, status }: Context): void {
    const key = `${VERBS.includes(method) ? method : "other"} ${status}`;
    this.#requests.set(key, (this.#requests.get(key) ?? 0) + 1);
  }

  async serve(http: Context, client: ResourceClient, openWatches: number): Promise<string> {
    if (!(await client.isAllowed({ kind: "Node", namespace: "", name: "" }, "read")))
      throw new StatusError(403, "Forbidden", 'forbidden: the token cannot get path "/metrics"');
    const requests = [...this.#requests].map(([key, value]) => {
      const [verb = "", code = ""] = key.split(" ");
      return { labels: { verb, code }, value };
    });
    http.set("Content-Type", METRIC_TEXT_CONTENT_TYPE);
    return [
      formatBuildInfoMetric(),
      formatProcessMetrics(),
      formatMetric("apiserver_request_total", "Requests that this server has answered", requests),
      formatMetric("apiserver_longrunning_requests", "Requests that are still open", [
        { labels: { verb: "WATCH" }, value: openWatches },
      ]),
    ].join("");
  }
}
