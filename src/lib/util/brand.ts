declare const brand: unique symbol;

/**
 * A nominal subtype of `T`. Only the `asX` function next to each branded type should create its
 * values.
 */
export type Brand<T, Name extends string> = T & { readonly [brand]: Name };
