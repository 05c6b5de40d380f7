// Hides the controls that the token may not use. The servers still check every request.
import { type ComponentChildren, type Context, createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import { getToken, sendQuery } from "./api.ts";
import { ACLS_ENABLED } from "./router.ts";

/** An ACL resource, with the name to which the rule applies. `folder` covers all keys below it. */
export type Rule =
  | readonly ["operator" | "acl"]
  | readonly ["key" | "folder" | "session" | "node" | "service", string];

/** The Kubernetes namespace of the shown object. Its rule allows what `operator` allows. */
export const NamespaceContext: Context<string> = createContext("");

/** The checks in flight, which the controls of one page share. */
const pending = new Map<string, Promise<boolean>>();

/** Reports whether the token has write access. Returns `undefined` until the agent has answered. */
export function useCanWrite([Resource, Segment]: Rule = ["operator"]): boolean | undefined {
  const namespace = useContext(NamespaceContext);
  const [isAllowed, setAllowed] = useState(ACLS_ENABLED ? undefined : true);
  useEffect(() => {
    if (!ACLS_ENABLED) return;
    const rules: object[] = [
      Resource === "folder"
        ? { Resource: "key", Segment, Access: "write-prefix" }
        : { Resource, Segment },
    ];
    if (Resource === "operator" && namespace !== "")
      rules.push({ Resource: "kubernetes_namespace", Segment: namespace });
    void allowsAny(rules).then(setAllowed);
  }, [Resource, Segment, namespace]);
  return isAllowed;
}

/** Renders its children only for a token with write access, by default to `operator`. */
export function IfWritable({
  rule,
  children,
}: {
  readonly rule?: Rule;
  readonly children: ComponentChildren;
}) {
  return useCanWrite(rule) ? children : null;
}

function allowsAny(rules: readonly object[]): Promise<boolean> {
  const key = JSON.stringify([getToken(), rules]);
  const checks = rules.map((rule) => ({ Access: "write", ...rule }));
  const result =
    pending.get(key) ??
    sendQuery<readonly { readonly Allow: boolean }[]>("POST", "v1/internal/acl/authorize", checks)
      .then((answers) => answers.some(({ Allow }) => Allow))
      // A failed check, as during an outage, must not hide a control that would work.
      .catch(() => true)
      .finally(() => pending.delete(key));
  pending.set(key, result);
  return result;
}
