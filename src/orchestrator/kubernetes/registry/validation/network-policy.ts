import { containsSubnet, parseCidr } from "../../../../lib/util/net/subnet.ts";
import type {
  NetworkPolicy,
  NetworkPolicyPeer,
  NetworkPolicyPort,
} from "../../../../model/kubernetes/index.ts";
import type { FieldErrorCollector } from "./checker.ts";
import { validatePort, validateSelector } from "./common.ts";

const INVALID_CIDR = "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)";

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
