// Implements `provider=k8s` by listing pods.
import { formatAddress } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asJsonObjects, asString, type JsonObject } from "../../lib/util/json.ts";
import type { KubernetesLookup } from "../config/index.ts";
import { type LookupContext, PAGE_SIZE } from "./context.ts";
import { createStatusError, parseJsonObject, sendRequest } from "./http.ts";
import { type ApiServerAccess, loadApiServerAccess } from "./kubeconfig.ts";

/** Holds the number or the name of a pod's gossip port. */
const PORT_ANNOTATION = "consul.hashicorp.com/auto-join-port";

/** Returns the addresses of the running, ready pods that match the selectors. */
export async function listPodAddresses(
  { kubeconfig, namespace, labelSelector, fieldSelector, usesHostNetwork }: KubernetesLookup,
  context: LookupContext,
): Promise<readonly string[]> {
  const access = await loadApiServerAccess(kubeconfig, context);
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`;
  const addresses: string[] = [];
  let nextToken = "";
  do {
    const parameters = { labelSelector, fieldSelector, limit: `${PAGE_SIZE}`, continue: nextToken };
    const query = new URLSearchParams(
      Object.entries(parameters).filter(([, value]) => value !== ""),
    );
    const page = await readPodList(access, `${path}?${query}`, context);
    const pods = asJsonObjects(page["items"]).filter(isReady);
    addresses.push(...pods.flatMap((pod) => getPodAddress(pod, usesHostNetwork) ?? []));
    nextToken = asString(asJsonObject(page["metadata"])["continue"]);
  } while (nextToken !== "");
  return addresses;
}

async function readPodList(
  { server, token, identity, skipVerify }: ApiServerAccess,
  path: string,
  context: LookupContext,
): Promise<JsonObject> {
  const headers: [string, string][] = [["Accept", "application/json"]];
  if (token !== "") headers.push(["Authorization", `Bearer ${token}`]);
  const url = server.replace(/\/+$/, "") + path;
  const request = { method: "GET", url, headers, identity, skipVerify };
  const { status, text } = await sendRequest(request, context);
  const body = parseJsonObject(text);
  if (status !== 200)
    throw createStatusError("Kubernetes", { status, reason: asString(body?.["message"]) }, [token]);
  if (body?.["kind"] !== "PodList")
    throw new KvorumError("unavailable", "The response of Kubernetes is not a list of pods");
  return body;
}

/** Returns whether a pod runs, and is ready or has no such condition. */
function isReady(pod: JsonObject): boolean {
  const { phase, conditions } = asJsonObject(pod["status"]);
  return (
    phase === "Running" &&
    asJsonObjects(conditions).every(({ type, status }) => type !== "Ready" || status === "True")
  );
}

/** Returns `undefined` if the pod has no address, or its annotation names no usable port. */
function getPodAddress(pod: JsonObject, usesHostNetwork: boolean): string | undefined {
  const ip = asString(asJsonObject(pod["status"])[usesHostNetwork ? "hostIP" : "podIP"]);
  if (ip === "") return undefined;
  const { annotations } = asJsonObject(pod["metadata"]);
  const annotation = asString(asJsonObject(annotations)[PORT_ANNOTATION]);
  if (annotation === "") return ip;
  const named = asJsonObjects(asJsonObject(pod["spec"])["containers"])
    .flatMap(({ ports }) => asJsonObjects(ports))
    .find(({ name }) => name === annotation);
  const port = Number(named?.[usesHostNetwork ? "hostPort" : "containerPort"] ?? annotation);
  return Number.isInteger(port) && port > 0 && port <= 65_535 ? formatAddress(ip, port) : undefined;
}
