type Fields = Readonly<Record<string, unknown>>;

/**
 * Returns `value` with `replace` applied at `path`, copying only the objects that change. A result
 * of `undefined` removes the field. Arrays take no segment, and `*` matches every key.
 */
export function mapField(
  value: unknown,
  path: readonly string[],
  replace: (value: unknown) => unknown,
): unknown {
  if (value === undefined || value === null) return value;
  const [name, ...rest] = path;
  if (name === undefined) return replace(value);
  if (Array.isArray(value)) {
    const items = value.map((item: unknown) => mapField(item, path, replace));
    return items.every((item, at) => item === value[at]) ? value : items;
  }
  if (typeof value !== "object") return value;
  let result = value as Fields;
  for (const key of name === "*" ? Object.keys(value) : [name]) {
    const mapped = mapField(result[key], rest, replace);
    if (mapped === result[key]) continue;
    const { [key]: _removed, ...others } = result;
    result = mapped === undefined ? others : { ...result, [key]: mapped };
  }
  return result;
}
