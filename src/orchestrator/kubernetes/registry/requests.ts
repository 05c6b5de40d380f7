import type { ObjectWritePrivileges, ResourceWriteResult } from "../../../model/index.ts";
import { EXTENSIONS_LOG_VERSION, isCustomKind } from "../../../model/kubernetes/index.ts";
import { createUpgradeRequiredError } from "../../../server/state/index.ts";
import { type RegistryContext, reportFailure } from "./context.ts";
import { writeCustomObject } from "./custom-objects.ts";
import { type WriteRequest, writeBuiltInObject } from "./write.ts";

export function writeObject(
  context: RegistryContext,
  request: WriteRequest,
  privileges: ObjectWritePrivileges,
): Promise<ResourceWriteResult> {
  const { kind } = request.target;
  return reportFailure(async () => {
    if (kind === "CustomResourceDefinition" && context.logVersion() < EXTENSIONS_LOG_VERSION)
      throw createUpgradeRequiredError(kind);
    if (isCustomKind(kind)) return writeCustomObject(context, kind, request);
    return writeBuiltInObject(context, request, privileges);
  });
}
