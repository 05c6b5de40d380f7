export type Labels = Readonly<Record<string, string>>;

export interface Resources {
  readonly NanoCPUs?: number;
  readonly MemoryBytes?: number;
  readonly GenericResources?: readonly GenericResource[];
}
export interface GenericResource {
  readonly NamedResourceSpec?: { readonly Kind: string; readonly Value: string };
  readonly DiscreteResourceSpec?: { readonly Kind: string; readonly Value: number };
}

/** A label's value, or the reason why it is invalid. */
export type ParsedLabel<T> = { readonly value: T } | { readonly error: string };
