import { containsSubnet, parseCidr } from "../../../../../lib/util/net/subnet.ts";
import { getNestedField } from "../../../../../lib/util/objects.ts";
import type {
  Ingress,
  IngressBackend,
  NetworkPolicy,
  NetworkPolicyPeer,
  NetworkPolicyPort,
  Service,
} from "../../../../../model/kubernetes/index.ts";
import { toArrayOrEmpty } from "../../../../../model/kubernetes/schema/index.ts";
import type { FieldErrorCollector } from "./checker.ts";
import { validateLabels, validatePort, validateSelector } from "./common.ts";
import {
  validateDnsLabel,
  validateDnsSubdomain,
  validateIpAddress,
  validateServiceName,
  validateWildcardHostname,
} from "./names.ts";

const INVALID_CIDR = "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)";

export function validateService(
  { spec }: Service,
  before: Service | undefined,
  root: FieldErrorCollector,
): void {
  const check = root.at("spec");
  const isHeadless = spec.clusterIP === "None";
  if (spec.type === "ExternalName") {
    check
      .at("externalName")
      .requiredText(spec.externalName?.replace(/\.$/, ""), validateDnsSubdomain);
    if (spec.clusterIP !== undefined)
      check.at("clusterIP").forbidden("may not be set for ExternalName services");
  } else if (spec.ports === undefined && !isHeadless) check.at("ports").required();
  if (isHeadless && (spec.type === "NodePort" || spec.type === "LoadBalancer"))
    check.at("clusterIPs[0]").invalid("None", `may not be set to 'None' for ${spec.type} services`);
  const previousIp = before?.spec.clusterIP;
  if (previousIp !== undefined && (spec.clusterIP ?? previousIp) !== previousIp)
    check.at("clusterIPs[0]").invalid([spec.clusterIP], "may not change once set");
  check.each("ipFamilies", toArrayOrEmpty(getNestedField(spec, "ipFamilies")), (family, item) =>
    item.oneOf(family, ["IPv4"]),
  );
  validateServicePorts(spec, check);
  validateLabels(spec.selector, check.at("selector"));
  check.each("externalIPs", spec.externalIPs, (ip, item) => item.matches(ip, validateIpAddress));
}

export function validateIngress(
  { spec }: Ingress,
  _before: unknown,
  root: FieldErrorCollector,
): void {
  const check = root.at("spec");
  if (spec.rules === undefined && spec.defaultBackend === undefined)
    check.invalid(spec, "either `defaultBackend` or `rules` must be specified");
  if (spec.defaultBackend !== undefined)
    validateBackend(spec.defaultBackend, check.at("defaultBackend"));
  check.each("tls", spec.tls, ({ hosts, secretName }, tls) => {
    tls.each("hosts", hosts, (host, item) => item.matches(host, validateWildcardHostname));
    tls.at("secretName").matches(secretName, validateDnsSubdomain);
  });
  check.each("rules", spec.rules, ({ host, http }, rule) => {
    rule.at("host").matches(host, validateWildcardHostname);
    rule.each("http.paths", http?.paths, ({ path = "", pathType, backend }, item) => {
      const mayBeEmpty = path === "" && pathType === "ImplementationSpecific";
      if (!path.startsWith("/") && !mayBeEmpty)
        item.at("path").invalid(path, "must be an absolute path");
      validateBackend(backend, item.at("backend"));
    });
  });
}

function validateServicePorts(
  { type, ports = [] }: Service["spec"],
  check: FieldErrorCollector,
): void {
  const [names, numbers, nodePorts] = [new Set(), new Set(), new Set()];
  check.each("ports", ports, ({ name, port, protocol, targetPort, nodePort }, item) => {
    if (ports.length > 1 || name !== undefined)
      item.at("name").requiredText(name, validateDnsLabel);
    item.at("name").unique(name, names);
    validatePort(port, item.at("port"));
    validatePort(targetPort, item.at("targetPort"));
    item.unique(`${port}/${protocol}`, numbers);
    if (nodePort === undefined) return;
    item.at("nodePort").unique(`${nodePort}/${protocol}`, nodePorts);
    if (type === "ClusterIP" || type === "ExternalName")
      item.at("nodePort").forbidden(`may not be used when \`type\` is '${type}'`);
  });
}

function validateBackend({ service }: IngressBackend, check: FieldErrorCollector): void {
  if (service === undefined) {
    check.at("service").required("Kvorum routes only to services");
    return;
  }
  const { name, port = {} } = service;
  check.at("service.name").requiredText(name, validateServiceName);
  check.at("service.port").exactlyOne(port, ["name", "number"], "port name or number");
  validatePort(port.name, check.at("service.port.name"));
  validatePort(port.number, check.at("service.port.number"));
}

export function validateNetworkPolicy(
  { spec }: NetworkPolicy,
  _before: NetworkPolicy | undefined,
  root: FieldErrorCollector,
): void {
  const check = root.at("spec");
  validateSelector(spec?.podSelector, check.at("podSelector"));
  check.each("policyTypes", spec?.policyTypes, (type, at) => at.oneOf(type, ["Ingress", "Egress"]));
  check.each("ingress", spec?.ingress, ({ from, ports }, rule) => {
    rule.each("ports", ports, validatePolicyPort);
    rule.each("from", from, validatePeer);
  });
  check.each("egress", spec?.egress, ({ to, ports }, rule) => {
    rule.each("ports", ports, validatePolicyPort);
    rule.each("to", to, validatePeer);
  });
}

function validatePolicyPort(
  { protocol, port, endPort }: NetworkPolicyPort,
  check: FieldErrorCollector,
): void {
  check.at("protocol").oneOf(protocol, ["SCTP", "TCP", "UDP"]);
  validatePort(port, check.at("port"));
  if (endPort === undefined) return;
  const end = check.at("endPort");
  if (typeof port !== "number") end.invalid(endPort, "requires a numeric `port`");
  else if (endPort < port) end.invalid(endPort, "must be greater than or equal to `port`");
  else validatePort(endPort, end);
}

function validatePeer(
  { podSelector, namespaceSelector, ipBlock }: NetworkPolicyPeer,
  check: FieldErrorCollector,
): void {
  validateSelector(podSelector, check.at("podSelector"));
  validateSelector(namespaceSelector, check.at("namespaceSelector"));
  const hasSelector = (podSelector ?? namespaceSelector) !== undefined;
  if (ipBlock === undefined) {
    if (!hasSelector) check.required("must specify a peer");
    return;
  }
  if (hasSelector) check.forbidden("may not specify both ipBlock and another peer");
  const block = parseCidr(ipBlock.cidr ?? "");
  const at = check.at("ipBlock");
  at.at("cidr").requiredText(ipBlock.cidr, () => (block ? undefined : INVALID_CIDR));
  at.each("except", ipBlock.except, (text, item) => {
    const hole = parseCidr(text);
    if (hole === undefined) item.invalid(text, INVALID_CIDR);
    else if (block && (!containsSubnet(block, hole) || hole.bits === block.bits))
      item.invalid(text, "must be a strict subset of `cidr`");
  });
}
