export { FilterError, FilterSyntaxError } from "./errors.ts";
export { compileFilter, FilterCache } from "./filters.ts";
export {
  checkedInstanceRow,
  checkRow,
  nodeDetailsRow,
  nodeRow,
  serviceNodeRow,
  serviceRow,
} from "./rows.ts";
export {
  booleanType,
  type FilterPredicate,
  type FilterType,
  field,
  integerType,
  listOf,
  mapOf,
  stringListType,
  stringType,
  struct,
} from "./types.ts";
