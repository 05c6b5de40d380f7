import { getNestedField, getOwnEntry } from "../../../lib/util/objects.ts";
import type { ResourceTarget } from "../../../model/index.ts";
import {
  type AnyKubeObject,
  getResourceInfo,
  isResourceKind,
  type Kind,
  matchesSelector,
  type SelectorRequirement,
} from "../../../model/kubernetes/index.ts";
import { createBadRequestError } from "../../../model/kubernetes/schema/index.ts";
import type { ServedResource } from "./interfaces.ts";
import type { ResourceRoute } from "./route.ts";

/** The objects that a list or watch request selects. */
export interface ObjectSelector {
  /** The request's target, narrowed by the field selector so that the server can use its index. */
  readonly target: ResourceTarget;
  /** If set, a list has only the objects whose row ID is greater. */
  readonly after?: string | undefined;
  matches(object: AnyKubeObject): boolean;
}

interface FieldRequirement {
  readonly field: string;
  readonly isEqual: boolean;
  readonly value: string;
}

const REFERENCE_FIELDS = "apiVersion fieldPath kind name namespace resourceVersion uid".split(" ");
const SELECTABLE_FIELDS: Partial<Record<Kind, readonly string[]>> = {
  Event: [
    ...REFERENCE_FIELDS.flatMap((name) => [`involvedObject.${name}`, `regarding.${name}`]),
    "reason",
    "reportingComponent",
    "reportingController",
    "source",
    "type",
  ],
  Job: ["status.successful"],
  Namespace: ["status.phase"],
  Node: ["spec.unschedulable"],
  Pod: [
    "spec.hostNetwork",
    "spec.nodeName",
    "spec.restartPolicy",
    "spec.schedulerName",
    "spec.serviceAccountName",
    "status.nominatedNodeName",
    "status.phase",
    "status.podIP",
  ],
  ReplicaSet: ["status.replicas"],
  ReplicationController: ["status.replicas"],
  Secret: ["type"],
  Service: ["spec.clusterIP", "spec.type"],
};
const FIELD_PATHS: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    REFERENCE_FIELDS.map((name) => [`regarding.${name}`, `involvedObject.${name}`]),
  ),
  reportingController: "reportingComponent",
  source: "source.component",
  "status.successful": "status.succeeded",
};
/** The values that field selectors use for absent non-string fields. */
const ZERO_VALUES = {
  "spec.hostNetwork": "false",
  "spec.unschedulable": "false",
  "status.replicas": "0",
  "status.successful": "0",
};

const EXISTENCE = /^(!?) ?([\w./-]+)$/;
const COMPARISON = /^([\w./-]+) ?(==?|!=|<|>) ?([\w.-]*)$/;
const MEMBERSHIP = /^([\w./-]+) (in|notin) ?\(([\w., -]*)\)$/;
const OPERATORS: Readonly<Record<string, SelectorRequirement["operator"]>> = {
  "=": "In",
  "==": "In",
  in: "In",
  "!=": "NotIn",
  notin: "NotIn",
  "<": "Lt",
  ">": "Gt",
};

/** Parses `labelSelector` and `fieldSelector`. Throws `StatusError` with code 400. */
export function parseObjectSelector(
  { target, resource }: Pick<ResourceRoute, "target" | "resource">,
  query: URLSearchParams,
): ObjectSelector {
  const matchExpressions = parseLabelSelector(query.get("labelSelector") ?? "");
  const fields = parseFieldSelector(resource, query.get("fieldSelector") ?? "");
  const findExact = (name: string): string =>
    fields.find(({ field, isEqual }) => isEqual && field === `metadata.${name}`)?.value ?? "";
  const namespace = getResourceInfo(target.kind).namespaced
    ? target.namespace || findExact("namespace")
    : "";
  return {
    target: { kind: target.kind, namespace, name: target.name || findExact("name") },
    matches: (object) =>
      matchesSelector({ matchExpressions }, object.metadata.labels) &&
      fields.every(({ field, isEqual, value }) => (readField(object, field) === value) === isEqual),
  };
}

export function parseLabelSelector(text: string): readonly SelectorRequirement[] {
  if (text.trim() === "") return [];
  // A comma inside parentheses separates values, not requirements.
  const terms = text.match(/(?:^|,)(?:[^,(]|\([^)]*\)?)*/g) ?? [];
  return terms.map((term, at) =>
    parseRequirement(
      term
        .slice(at === 0 ? 0 : 1)
        .trim()
        .replace(/\s+/g, " "),
    ),
  );
}

function parseRequirement(term: string): SelectorRequirement {
  const [, negation, existing] = EXISTENCE.exec(term) ?? [];
  if (existing !== undefined)
    return { key: existing, operator: negation ? "DoesNotExist" : "Exists" };
  const [, key = "", symbol = "", list = ""] = COMPARISON.exec(term) ?? MEMBERSHIP.exec(term) ?? [];
  const operator = getOwnEntry(OPERATORS, symbol);
  if (operator === undefined)
    throw createBadRequestError(`unable to parse requirement: ${JSON.stringify(term)}`);
  return { key, operator, values: list.split(",").map((value) => value.trim()) };
}

/** Splits a field selector at the commas that are not escaped. */
export function splitFieldSelector(text: string): readonly string[] {
  return text.match(/(?:\\.|[^,])+/gs) ?? [];
}

function parseFieldSelector(
  { kind, custom }: ServedResource,
  text: string,
): readonly FieldRequirement[] {
  const own =
    custom?.version.selectableFields?.map(({ jsonPath }) => jsonPath.slice(1)) ??
    SELECTABLE_FIELDS[kind];
  const selectable = ["metadata.name", "metadata.namespace", ...(own ?? [])];
  return splitFieldSelector(text).map((term) => {
    const [, field, operator, value = ""] = /^([^=!]*)(==?|!=)(.*)$/s.exec(term) ?? [];
    if (field === undefined)
      throw createBadRequestError(`invalid field selector: ${JSON.stringify(term)}`);
    if (!selectable.includes(field))
      throw createBadRequestError(`field label not supported: ${field}`);
    return { field, isEqual: operator !== "!=", value: value.replace(/\\(.)/gs, "$1") };
  });
}

function readField(object: AnyKubeObject, field: string): string {
  if (!isResourceKind(object.kind)) return String(getNestedField(object, field) ?? "");
  const value = getNestedField(object, getOwnEntry(FIELD_PATHS, field) ?? field);
  return String(value ?? getOwnEntry(ZERO_VALUES, field) ?? "");
}
