// Values that Kubernetes accepts and refuses. `e2e/peers/kube-apiserver.test.ts` checks these
// expectations against the real server, and unit tests check Kvorum against them.
import { buildPodSpec } from "./kubernetes-api.ts";

const INTEGER = { type: "integer" };
const TEXT = { type: "string", maxLength: 64 };
const format = (name: string) => ({ ...TEXT, format: name });
const struct = (properties: object) => ({ type: "object", properties });
const list = (items: object, type = "atomic") => ({
  type: "array",
  maxItems: 8,
  items,
  "x-kubernetes-list-type": type,
});
const withRule = (schema: object, rule: string) => ({
  ...schema,
  "x-kubernetes-validations": [{ rule }],
});
const ITEM = { ...struct({ a: INTEGER, b: TEXT }), "x-kubernetes-map-type": "atomic" };
const KEYED = { ...list({ ...ITEM, required: ["a"] }, "map"), "x-kubernetes-list-map-keys": ["a"] };
const EMBEDDED = { ...struct({ a: TEXT }), "x-kubernetes-embedded-resource": true };
const POD = { apiVersion: "v1", kind: "Pod" };
const [A1, A2, B] = [{ a: 1 }, { a: 2 }, { b: "b" }];

/** Schemas of custom resources, each with a valid and an invalid value. */
export const VALUE_CASES: readonly (readonly [schema: object, good: unknown, bad: unknown])[] = [
  [format("date"), "2024-02-29", "2024-02-30"],
  [format("date-time"), "2024-02-29T23:00:00-05:00", "2024-02-30T00:00:00Z"],
  [format("duration"), "5 weeks", "5 bananas"],
  [format("uri"), "http://a/%20?%zz", "http://a/%zz"],
  [format("email"), "A B <c.d+e@f.example>", "a b c@d,e"],
  [INTEGER, 2 ** 53, 1e20],
  [{ type: "number", multipleOf: 0.1 }, 0.3, 0.35],
  [{ ...TEXT, nullable: true, enum: ["a"] }, "a", null],
  [
    list(ITEM, "set"),
    [A1, B],
    [
      { ...A1, ...B },
      { ...B, ...A1 },
    ],
  ],
  [EMBEDDED, POD, { ...POD, kind: "" }],
  [EMBEDDED, { ...POD, metadata: { name: "A" } }, { ...POD, metadata: { name: "a/b" } }],
  [withRule(format("duration"), "self <= duration('25h')"), "1d", "2d"],
  [withRule(format("duration"), "string(duration(self)) == '90s'"), "1.5m", "1m"],
  [withRule(format("date"), "int(timestamp(self)) == 86400"), "1970-01-02", "1970-01-03"],
  [withRule(format("date"), "string(self) == '1970-01-02T00:00:00Z'"), "1970-01-02", "1970-01-03"],
  [withRule({ "x-kubernetes-int-or-string": true }, "self < 10"), 5, "50%"],
  [withRule({ "x-kubernetes-int-or-string": true }, "self != '1' && self in [1, 2]"), 1, "1"],
  [withRule(struct({ a: { ...INTEGER, nullable: true } }), "has(self.a)"), A1, { a: null }],
  [
    withRule(format("date-time"), "self.getHours() == 1"),
    "2024-01-01T02:00:00.123456789+01:00",
    "2024-01-01T02:00:00Z",
  ],
  [withRule(TEXT, "isIP(self)"), "10.0.1.1", "010.1.1.1"],
  [withRule(TEXT, "int(self) >= 0"), "+1", ""],
  [withRule(TEXT, "self + 'b' in {'ab': 1}"), "a", "b"],
  [withRule(TEXT, "quantity(self) == quantity('1k')"), "1000", "1Ki"],
  [withRule(list(TEXT), "self.indexOf('b') + 1 == 2"), ["a", "b"], ["b"]],
  [withRule(list(TEXT), "self.join('-') == ''"), [], ["b"]],
  [withRule(list(ITEM), "self[2] in [self[0]] + [self[1]]"), [A1, B, B], [A1, B, A2]],
  [withRule(list(ITEM), "self[0].?a == self[1].?a"), [A1, A1], [A1, B]],
  [withRule(list(INTEGER), "self == [1, 2]"), [1, 2], [2, 1]],
  [withRule(list(INTEGER, "set"), "self == [1, 2]"), [2, 1], [2, 3]],
  [
    withRule(list(KEYED), "self[0] == self[1]"),
    [
      [A1, A2],
      [A2, A1],
    ],
    [[A1], [A2]],
  ],
];

/** Schemas with a rule that could never run. */
export const INVALID_SCHEMAS: readonly object[] = [
  { ...INTEGER, allOf: [withRule({}, "self > 0")] },
  list(struct({ a: withRule(INTEGER, "self == oldSelf") })),
];

const aggregate = (operator: string) => ({
  aggregationRule: { clusterRoleSelectors: [{ matchExpressions: [{ key: "a", operator }] }] },
});
const bind = (role: object, subject: object) => ({
  roleRef: { kind: "ClusterRole", name: "view", ...role },
  subjects: [{ kind: "User", name: "a", ...subject }],
});
const grant = (rule: object) => ({ rules: [{ verbs: ["get"], ...rule }] });
const setSysctls = (...names: readonly string[]) => ({
  spec: buildPodSpec(
    {},
    { securityContext: { sysctls: names.map((name) => ({ name, value: "1" })) } },
  ),
});
const tolerate = (toleration: object) => ({
  spec: buildPodSpec({}, { tolerations: [toleration] }),
});
const act = (...validationActions: readonly string[]) => ({
  spec: { policyName: "a", validationActions },
});
const PODS = { apiGroups: [""], resources: ["pods"] };
const matchConstraints = {
  resourceRules: [{ ...PODS, apiVersions: ["v1"], operations: ["CREATE"] }],
};
const validations = [{ expression: "true" }];

/** Built-in kinds, each with the fields of a valid and of an invalid object. */
export const OBJECT_CASES = [
  ["ClusterRole", aggregate("Exists"), aggregate("NotIn")],
  ["ClusterRole", grant(PODS), grant({ resources: ["pods"] })],
  ["Role", grant(PODS), grant({ nonResourceURLs: ["/a"] })],
  ["RoleBinding", bind({}, {}), bind({ apiGroup: "x.io" }, {})],
  ["RoleBinding", bind({}, { kind: "ServiceAccount" }), bind({}, { apiGroup: "x.io" })],
  ["ClusterRoleBinding", bind({}, {}), bind({}, { kind: "ServiceAccount" })],
  ["Pod", setSysctls("kernel/shm_rmid_forced"), setSysctls("foo-")],
  ["Pod", setSysctls("a", "b"), setSysctls("a", "a")],
  ["Pod", tolerate({ operator: "Exists" }), tolerate({ key: "a", operator: "Exists", value: "b" })],
  ["Lease", { spec: { leaseDurationSeconds: 1 } }, { spec: { leaseDurationSeconds: 0 } }],
  ["RuntimeClass", { handler: "runc" }, {}],
  ["CSINode", { spec: {} }, { spec: { drivers: [{ name: "a" }] } }],
  ["CSIStorageCapacity", { storageClassName: "a" }, {}],
  [
    "ValidatingAdmissionPolicy",
    { spec: { matchConstraints, validations } },
    { spec: { validations } },
  ],
  ["ValidatingAdmissionPolicyBinding", act("Deny", "Audit"), act("Deny", "Warn")],
] as const;
