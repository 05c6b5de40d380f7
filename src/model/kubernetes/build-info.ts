import { formatMetric } from "../../lib/util/encoding/metric-text.ts";
import { KUBERNETES_VERSION } from "./kinds.ts";

/** Formats the metric by which the API server and the kubelet announce their version. */
export function formatBuildInfoMetric(): string {
  const [major = "", minor = ""] = KUBERNETES_VERSION.slice(1).split(".");
  return formatMetric("kubernetes_build_info", "The version of the Kubernetes API", [
    { labels: { major, minor, git_version: KUBERNETES_VERSION }, value: 1 },
  ]);
}
