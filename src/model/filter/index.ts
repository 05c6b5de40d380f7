export { FilterError, FilterSyntaxError } from "./errors.ts";
export { compileFilter, FilterCache } from "./filters.ts";
export {
  checkFilterType,
  nodeDetailsFilterType,
  nodeFilterType,
  serviceFilterType,
  serviceHealthFilterType,
  serviceNodeFilterType,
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
