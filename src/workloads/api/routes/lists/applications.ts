import { forEachRow, type UiListHandler } from "../../../../api/consul/lists/row.ts";
import { callPaged } from "../../../../api/consul/reads.ts";
import { CONDITION_STATUSES, unwrapControlResult } from "../../../../model/workload/index.ts";
import { readWorkloadsActive } from "./objects.ts";

/** Lists the Compose projects, stacks, Helm releases and namespaces. */
export const listApplicationRows: UiListHandler = async (call, context, add) => {
  const { value: isActive, meta } = await readWorkloadsActive(call, context);
  if (!isActive) return meta;
  const result = await callPaged(call, context, "Application.List", {});
  await forEachRow(context, { value: unwrapControlResult(result), more: result.more }, (row) => {
    const { ID, Condition, Examples } = row;
    add({
      order: ID.split("/").reverse().join(" "),
      status: Condition === null ? "none" : CONDITION_STATUSES[Condition],
      search: () => `${ID.split("/").at(-1)}\n${ID}`,
      toJson: () => ({ ...row, Examples: [...Examples] }),
    });
  });
  return meta;
};
