export { FilterError, FilterSyntaxError } from "./errors.ts";
export { compileFilter, FilterCache } from "./filters.ts";
export { field, type FilterType, listOf, mapOf, struct, type FilterPredicate, stringType, stringListType, booleanType, integerType } from "./types.ts";
export { checkedInstanceRow, checkRow, nodeRow, nodeDetailsRow, serviceNodeRow, serviceRow } from "./rows.ts";
