export { FilterError, FilterSyntaxError } from "./errors.ts";
export { compileFilter, FilterCache } from "./filters.ts";
export * from "./rows.ts";
export {
  createMapFilterType,
  createStructFilterType,
  type FilterPredicate,
  type FilterType,
  filterField,
  stringFilterType,
  stringListFilterType,
} from "./types.ts";
